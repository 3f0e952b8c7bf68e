namespace OvirtSpm.Tools.Bench;

/// <summary>The CPU cost for one process to renew a number of host ids in one lockspace.</summary>
/// <param name="Lost">The number of host ids lost during the measurement. The result is valid only if this is 0.</param>
public sealed record LeaseScalePoint(
    int Leases, int Renewals, int Lost, double Seconds, double CpuSeconds, double CpuSecondsPerLeaseMinute, double SlowestRenewalMilliseconds);
