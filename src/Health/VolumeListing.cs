using OvirtSpm.Coordination;

namespace OvirtSpm.Health;

/// <summary>The list of volumes that a health verdict uses. A listing that outlasts one verdict serves the next.</summary>
/// <param name="lasts">For how long a list is used again, at least.</param>
sealed class VolumeListing(IPoolSource pool, TimeProvider clock, TimeSpan lasts)
{
    /// <summary>However often the health is asked for, listing the volumes takes only this share of the storage's time.</summary>
    const int Share = 20;

    /// <summary>A listing counts as stuck once it has taken this many times as long as the previous one.</summary>
    const int Patience = 4;

    readonly SharedRun<Task<DiskIndex>> listing = new();
    long beganAt;
    Result? last;

    public DiskIndex? Last => last?.Disks;

    /// <exception cref="TimeoutException">The first listing is not complete yet, or a later one is stuck.</exception>
    public async Task<DiskIndex> ReadAsync(params IEnumerable<HostReply> hosts)
    {
        if (last is { } known && IsCurrent(known, hosts))
        {
            return known.Disks;
        }
        try
        {
            return await listing.Join(ListAsync).WaitAsync(HostAnswer.Timeout, clock);
        }
        catch (TimeoutException) when (last is { } earlier && clock.GetElapsedTime(beganAt) < earlier.Took * Patience)
        {
            return earlier.Disks;
        }
    }

    bool IsCurrent(Result result, IEnumerable<HostReply> hosts)
    {
        var age = clock.GetElapsedTime(result.ReadAt);
        // The guests of a fenced host restart elsewhere within seconds.
        var isChanging = hosts.Any(host => host.Fenced == true && result.Disks.ActiveOn(host.HostId) is not []);
        return age < lasts && !isChanging || age < result.Took * Share;
    }

    async Task<DiskIndex> ListAsync()
    {
        beganAt = clock.GetTimestamp();
        var disks = new DiskIndex(await pool.VolumesAsync(ListVolumesRequest.WithoutSizes));
        last = new Result(disks, clock.GetTimestamp(), clock.GetElapsedTime(beganAt));
        return disks;
    }

    sealed record Result(DiskIndex Disks, long ReadAt, TimeSpan Took);
}
