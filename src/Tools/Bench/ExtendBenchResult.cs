namespace OvirtSpm.Tools.Bench;

/// <summary>What <c>spm bench extend --json</c> prints.</summary>
/// <param name="FloorP99Milliseconds">The p99 latency of a commit's writes and flushes alone, on the same file in the same run.</param>
sealed record ExtendBenchResult(
    int Lvs, int Requests, double ExtendsPerSecond, double SingleP50Milliseconds, double SingleP99Milliseconds,
    double FloorP50Milliseconds, double FloorP99Milliseconds, int Commits, long ResidentMebibytes, string Peer, double PeerPerSecond, double Ratio);
