using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Which host id a host takes when nobody chose one.</summary>
static class HostIdChoice
{
    /// <summary>Those above are for commands that work without a node.</summary>
    public const int Last = OfflineHostIds.First - 1;

    /// <param name="name">Of the host: one that is called host7 gets 7, if nobody had it.</param>
    /// <param name="taken">Not these: somebody else was faster.</param>
    /// <returns>
    /// One that no host had, or whose host was forgotten. This process has locked its sector (R7), so two nodes that start on one
    /// machine do not choose the same.
    /// </returns>
    /// <exception cref="Refusal">There is none left.</exception>
    public static async Task<int> FindAsync(IControlArea ground, string name, IReadOnlySet<int> taken)
    {
        var size = ground.SectorSize;
        var sectors = new byte[Last * size];
        await ground.Ids.ReadAsync(0, sectors);
        var records = await new HostRecordStore(ground).ReadUpToAsync(Last);
        var unused = new List<int>();
        foreach (var id in Enumerable.Range(1, Last).Where(id => !taken.Contains(id)))
        {
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sectors.AsSpan((id - 1) * size, size), out var lease);
            // One that was given back is still that of a host which is only switched off.
            if (error == RecordError.None && lease is { Timestamp: 0 } && records[id - 1] is { First: null, Second: null } pair
                && (lease.OwnerGeneration == 0 || HostRemoval.IsErased(lease.Resource.ToString(), pair)))
            {
                unused.Add(id);
            }
        }
        var free = unused.OrderBy(id => id != NumberAtEnd(name)).FirstOrDefault(id => ground.TryLockHostId(id));
        return free > 0 ? free : throw Refusal.Conflict(
            $"all {Last} host ids of this pool have been assigned. 'spm host forget' releases the id of a host that was removed.");
    }

    static int? NumberAtEnd(string name) => int.TryParse(name[(name.AsSpan().LastIndexOfAnyExceptInRange('0', '9') + 1)..], out var number) ? number : null;
}
