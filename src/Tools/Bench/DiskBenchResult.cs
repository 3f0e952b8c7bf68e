namespace OvirtSpm.Tools.Bench;

/// <summary>One load on one server.</summary>
/// <param name="ProcessorMicroseconds">The server process's CPU time per request; null for the bare file.</param>
/// <param name="StolenPercent">The share of CPU time stolen by the hypervisor, which delays requests regardless of the server.</param>
sealed record DiskBenchResult(
    string Server, string Pattern, int BlockBytes, int AtOnce, double PerSecond, double P99Milliseconds, double? ProcessorMicroseconds, double StolenPercent)
{
    /// <summary>Takes the median of each figure separately, because the round with the median rate may have the worst p99.</summary>
    public static DiskBenchResult MedianOf(IReadOnlyList<DiskBenchResult> rounds)
    {
        double Median(Func<DiskBenchResult, double> figure, int digits) =>
            Math.Round(rounds.Select(figure).Order().ElementAt(rounds.Count / 2), digits);
        return rounds[0] with
        {
            PerSecond = Median(round => round.PerSecond, 0),
            P99Milliseconds = Median(round => round.P99Milliseconds, 2),
            ProcessorMicroseconds = rounds[0].ProcessorMicroseconds is null ? null : Median(round => round.ProcessorMicroseconds!.Value, 1),
            StolenPercent = Median(round => round.StolenPercent, 0),
        };
    }
}
