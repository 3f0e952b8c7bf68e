namespace OvirtSpm.Tools.Demo;

/// <summary>Removes the leftovers of earlier runs, runs the demo and prints its summary.</summary>
static class DemoRun
{
    /// <returns>The exit code: 0 only if all checks passed.</returns>
    /// <exception cref="Refusal">The demo could not be run to its end.</exception>
    public static async Task<int> RunAsync(DemoOptions options, CancellationToken stop)
    {
        IDemoView view = options.Json || Console.IsOutputRedirected ? new PlainView() : new LiveView();
        var board = new DemoBoard();
        Leftovers.Remove(view.Report);
        var (summary, broken) = await view.ShowAsync(board, async () =>
        {
            using var run = RunDirectory.Create(options.Keep, DemoShow.NeededBytes);
            using var children = new ChildProcesses(run);
            return await new DemoShow(options, view, board, run, children).RunAsync(stop);
        });
        Print(options, summary);
        foreach (var trouble in broken)
        {
            await Console.Error.WriteLineAsync($"spm: {trouble}");
        }
        return summary.Passed && broken.Count == 0 ? 0 : 1;
    }

    static string DescribeFailover(DemoSummary summary) => $"{summary.FailoverSeconds:0.00} s"
        + (summary.FailoverSeconds > summary.FailoverBoundSeconds
            ? $", which is more than the {summary.FailoverBoundSeconds:0.0} s that an idle machine needs at most"
            : "");

    static void Print(DemoOptions options, DemoSummary summary)
    {
        if (options.Json)
        {
            Output.WriteJson(summary);
            return;
        }
        Output.WriteTable(["", "what", "checked by"],
        [
            .. summary.Verified.Select(fact => new[] { fact.Ok ? "ok" : "FAILED", fact.What, fact.Tool }),
            .. (summary.Skipped ?? []).Select(fact => new[] { "skipped", fact.What, fact.Tool }),
        ]);
        Console.Out.WriteLine();
        Output.WriteTable(["result", ""],
        [
            .. summary.Kind == "file" ? [] : (string[][])
            [
                ["extends", $"{summary.Extends}, of which {summary.ExtendsDuringFailover} during the failover"],
                ["latency", $"p50 {summary.LatencyP50Milliseconds:0.0} ms, "
                    + $"max {summary.LatencyMaxMilliseconds:0.0} ms (excluding those during the failover)"],
            ],
            ["guest write errors", $"{summary.GuestWriteErrors}"],
            ["slowest write", $"{summary.SlowestWriteMilliseconds:0} ms (including the failover)"],
            ["failover", DescribeFailover(summary)],
            ["commits", $"{summary.Commits}, {summary.RequestsPerCommit:0.00} requests each"],
        ]);
        if (options.Keep is { } kept)
        {
            Console.Out.WriteLine();
            Console.Out.WriteLine($"Kept in {Path.GetFullPath(kept)}: the logs{(options.Lun is null ? " and the LUN" : "")}.");
        }
        Console.Out.WriteLine();
        Console.Out.WriteLine(summary.Passed ? "All checks passed." : "Some checks FAILED.");
    }
}
