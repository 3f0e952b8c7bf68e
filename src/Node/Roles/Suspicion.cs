namespace OvirtSpm.Node.Roles;

/// <summary>Measures how long an SPM has not renewed, counting only time in which this host could have observed a renewal.</summary>
/// <remarks>A stall of the storage or of this host proves nothing about the SPM, so it resets the measurement.</remarks>
sealed class Suspicion
{
    static readonly TimeSpan SlowRead = TimeSpan.FromSeconds(1), LongGap = TimeSpan.FromSeconds(3);

    (ulong Version, ulong Timestamp)? seen;
    TimeSpan since, lastRead;

    /// <param name="renewal">The lease version and the timestamp of its owner's host id; null if they could not be read.</param>
    public TimeSpan Observe((ulong Version, ulong Timestamp)? renewal, TimeSpan askedAt, TimeSpan answeredAt)
    {
        if (renewal is null || renewal != seen || answeredAt - askedAt > SlowRead || askedAt - lastRead > LongGap)
        {
            since = answeredAt;
        }
        (seen, lastRead) = (renewal, answeredAt);
        return askedAt > since ? askedAt - since : TimeSpan.Zero;
    }
}
