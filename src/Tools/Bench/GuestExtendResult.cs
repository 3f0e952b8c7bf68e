namespace OvirtSpm.Tools.Bench;

/// <summary>Latencies from the arrival of QEMU's threshold event to the larger volume being usable by the guest.</summary>
/// <param name="StorageMeanMilliseconds">The mean device time for a commit's writes and flushes.</param>
/// <param name="OwnMeanMilliseconds">
/// The rest of the mean latency, including the commit's reads and the wait for a preceding commit.
/// </param>
public sealed record GuestExtendResult(
    int Extends,
    double LatencyP50Milliseconds,
    double LatencyP99Milliseconds,
    double LatencyMaxMilliseconds,
    long GuestWriteErrors,
    double StorageMeanMilliseconds,
    double OwnMeanMilliseconds);
