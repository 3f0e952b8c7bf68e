namespace OvirtSpm.Tools.Bench;

/// <summary>Latencies from the arrival of QEMU's threshold event to the larger volume being usable by the guest.</summary>
/// <param name="StorageMeanMilliseconds">What the device took for the writes and flushes of a commit.</param>
/// <param name="OwnMeanMilliseconds">The rest of the mean latency, with the commit's reads and the wait behind another commit.</param>
public sealed record GuestExtendResult(
    int Extends,
    double LatencyP50Milliseconds,
    double LatencyP99Milliseconds,
    double LatencyMaxMilliseconds,
    long GuestWriteErrors,
    double StorageMeanMilliseconds,
    double OwnMeanMilliseconds);
