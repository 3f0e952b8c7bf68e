namespace OvirtSpm.Tools.Bench;

/// <summary>One load on one server.</summary>
/// <param name="ProcessorMicroseconds">Of the server's whole process, for one request; null without a server.</param>
/// <param name="StolenPercent">Of the machine's time, by a hypervisor below it. Requests wait meanwhile, whoever serves them.</param>
sealed record DiskBenchResult(
    string Server, string Pattern, int BlockBytes, int AtOnce, double PerSecond, double P99Milliseconds, double? ProcessorMicroseconds, double StolenPercent)
{
    /// <summary>The median of each figure by itself: the round with the middle rate may have the worst p99.</summary>
    public static DiskBenchResult MiddleOf(IReadOnlyList<DiskBenchResult> rounds)
    {
        double Middle(Func<DiskBenchResult, double> figure, int digits) => Math.Round(rounds.Select(figure).Order().ElementAt(rounds.Count / 2), digits);
        return rounds[0] with
        {
            PerSecond = Middle(round => round.PerSecond, 0),
            P99Milliseconds = Middle(round => round.P99Milliseconds, 2),
            ProcessorMicroseconds = rounds[0].ProcessorMicroseconds is null ? null : Middle(round => round.ProcessorMicroseconds!.Value, 1),
            StolenPercent = Middle(round => round.StolenPercent, 0),
        };
    }
}
