namespace OvirtSpm.Node.Roles;

/// <summary>For how long an SPM has been silent while this host could have heard it. Pure.</summary>
/// <remarks>Storage that stalls for all hosts, and a stall of this host, say nothing about the SPM: the count begins again.</remarks>
sealed class Suspicion
{
    static readonly TimeSpan SlowLook = TimeSpan.FromSeconds(1), LongGap = TimeSpan.FromSeconds(3);

    (ulong Version, ulong Timestamp)? seen;
    TimeSpan since, lastLook;

    /// <param name="renewal">The lease version and the timestamp of its owner's host id; null if they could not be read.</param>
    public TimeSpan Look((ulong Version, ulong Timestamp)? renewal, TimeSpan askedAt, TimeSpan answeredAt)
    {
        if (renewal is null || renewal != seen || answeredAt - askedAt > SlowLook || askedAt - lastLook > LongGap)
        {
            since = answeredAt;
        }
        (seen, lastLook) = (renewal, answeredAt);
        return askedAt > since ? askedAt - since : TimeSpan.Zero;
    }
}
