using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>Decides, without I/O, whether the holder of a resource (a host id and generation) is still alive.</summary>
/// <remarks>
/// The holder is alive while its host id's sector keeps changing in that generation. In case of doubt it counts as alive. Source: sanlock
/// 3.8.5, paxos_lease.c and host_id.c.
/// </remarks>
internal sealed class OwnerWatch
{
    /// <summary>
    /// Replaces the timestamp while the sector does not name the watched generation. A live holder's timestamp is never 0.
    /// </summary>
    private const ulong NotThere = 0;

    private readonly int hostId;
    private readonly ulong generation;
    private readonly LeaseTiming timing;
    private readonly Func<int, ulong, TimeSpan?> watchdogTimeoutOf;
    private ulong? seen;
    private TimeSpan unchangedSince;

    /// <param name="observed">The host table's entry for the host id, if any.</param>
    public OwnerWatch(
        int hostId, ulong generation, LeaseTiming timing, Func<int, ulong, TimeSpan?> watchdogTimeoutOf, HostObservation? observed)
    {
        (this.hostId, this.generation, this.timing, this.watchdogTimeoutOf) = (hostId, generation, timing, watchdogTimeoutOf);
        if (observed is { Error: RecordError.None, Record: { } record })
        {
            var there = IsThisGeneration(record);
            (seen, unchangedSince) = there ? (record.Timestamp, observed.LastChange) : (NotThere, observed.GenerationSince);
            SeenAlive = there && !observed.NeverSeenToChange;
        }
    }

    /// <summary>Whether a renewal has been observed.</summary>
    public bool SeenAlive { get; private set; }

    /// <summary>The time until the holder is proven dead, unless it renews.</summary>
    public TimeSpan Remaining { get; private set; }

    /// <summary>The holder has not renewed for 8 T, so its deadline has passed.</summary>
    public bool IsOverdue { get; private set; }

    /// <param name="sector">The host id's record, already validated.</param>
    /// <param name="askedAt">The time before the read was issued.</param>
    /// <param name="answeredAt">The time after the read completed.</param>
    /// <returns>True if the generation was released or superseded, or is proven dead.</returns>
    public bool IsGone(LeaderRecord sector, TimeSpan askedAt, TimeSpan answeredAt)
    {
        // No wait is needed after a release, or once a later generation exists: that starts only after this one is dead or abandoned.
        var isSuperseded = sector.OwnerGeneration > generation;
        var isReleased = sector.OwnerGeneration == generation && sector.Timestamp == 0;
        if (sector.OwnerId == (ulong)hostId && (isSuperseded || isReleased))
        {
            return true;
        }

        // An unused sector or an earlier generation means that the lockspace was reformatted but the resource was not. The owner loses its
        // host id at its next renewal, but may write until its deadline, so it gets the same timeout as a silent host.
        var now = IsThisGeneration(sector) ? sector.Timestamp : NotThere;
        if (seen != now)
        {
            SeenAlive = now != NotThere && (SeenAlive || seen is not null);
            (seen, unchangedSince) = (now, answeredAt);
        }

        var ioTimeout = sector.IoTimeoutSeconds == 0 ? timing.IoTimeout : TimeSpan.FromSeconds(sector.IoTimeoutSeconds);
        var dead = timing.DeadAfter(ioTimeout, watchdogTimeoutOf(hostId, generation));

        // Count up to when the read was issued: if this host has been paused since, the owner may have renewed meanwhile.
        var unchanged = askedAt - unchangedSince;
        IsOverdue = unchanged > LeaseTiming.ExpiryOf(ioTimeout);
        Remaining = dead - unchanged + TimeSpan.FromMilliseconds(1);
        return unchanged > dead;
    }

    private bool IsThisGeneration(LeaderRecord record) => record.OwnerId == (ulong)hostId && record.OwnerGeneration == generation;
}
