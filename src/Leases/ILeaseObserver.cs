using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Leases;

/// <summary>
/// Receives the renewal loop's events, for metrics and watchdogs. The loop calls it directly, so it must not block or throw.
/// </summary>
public interface ILeaseObserver
{
    /// <param name="took">The duration of the renewal, from the start of its read to the end of its write.</param>
    /// <param name="marginBefore">What was left of the old deadline when the renewal succeeded.</param>
    /// <param name="expiresAt">The new deadline, as time since boot on the boot clock.</param>
    void Renewed(TimeSpan took, TimeSpan marginBefore, TimeSpan expiresAt);

    void RenewalFailed(string why, TimeSpan margin);

    void Lost(LeaseLost lost);
}
