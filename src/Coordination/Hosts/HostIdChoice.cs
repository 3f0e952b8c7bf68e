using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Chooses a host id for a node that has none configured.</summary>
static class HostIdChoice
{
    /// <summary>The highest id for a node. Higher ones are reserved for offline commands.</summary>
    public const int Last = OfflineHostIds.First - 1;

    /// <summary>Low ids are preferred, because every host reads the sectors up to the highest one.</summary>
    const int SpreadPerLoss = 32;

    /// <param name="name">The host's name. A host named host7 gets id 7 if that is unused.</param>
    /// <param name="taken">Ids to skip, because another node acquired them first.</param>
    /// <returns>
    /// An id that was never used, or whose host was forgotten. Its sector is locked (R7), so two nodes that start on one machine choose
    /// different ids.
    /// </returns>
    /// <exception cref="Refusal">No unused host id is left.</exception>
    public static async Task<int> FindAsync(IControlArea controlArea, string name, IReadOnlySet<int> taken)
    {
        var size = controlArea.SectorSize;
        var sectors = new byte[Last * size];
        await controlArea.Ids.ReadAsync(0, sectors);
        var records = await new HostRecordStore(controlArea).ReadUpToAsync(Last);
        var unused = new List<int>();
        foreach (var id in Enumerable.Range(1, Last).Where(id => !taken.Contains(id)))
        {
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sectors.AsSpan((id - 1) * size, size), out var lease);
            // A released id is not reused, because its host may only be switched off.
            if (error == RecordError.None && lease is { Timestamp: 0 } && records[id - 1] is { First: null, Second: null } pair
                && (lease.OwnerGeneration == 0 || HostRemoval.IsErased(lease.Resource.ToString(), pair)))
            {
                unused.Add(id);
            }
        }
        // Hosts that join together would all lose to each other again if each took the lowest id.
        if (taken.Count > 0 && unused.Count > 0)
        {
            var hash = BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{name} {taken.Count}")));
            var first = (int)(hash % Math.Min(unused.Count, SpreadPerLoss * taken.Count));
            unused = [.. unused[first..], .. unused[..first]];
        }
        var free = unused.OrderBy(id => id != NumberAtEnd(name)).FirstOrDefault(id => controlArea.TryLockHostId(id));
        return free > 0 ? free : throw Refusal.Conflict(
            $"all {Last} host ids of this pool have been assigned. 'spm host forget' releases the id of a host that was removed.");
    }

    static int? NumberAtEnd(string name) => int.TryParse(name[(name.AsSpan().LastIndexOfAnyExceptInRange('0', '9') + 1)..], out var number) ? number : null;
}
