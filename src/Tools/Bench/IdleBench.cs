using System.Diagnostics;

namespace OvirtSpm.Tools.Bench;

/// <summary>
/// Measures an idle node's CPU and memory use. Two pools of three nodes run concurrently, one with Akka messaging and one with HTTP.
/// </summary>
static class IdleBench
{
    const int Nodes = 3;
    const long LunBytes = 12L << 30, NeededBytes = 1L << 30;

    /// <summary>Time for JIT compilation to finish after startup.</summary>
    static readonly TimeSpan Settling = TimeSpan.FromSeconds(30);

    public static async Task<IReadOnlyList<IdleBenchResult>> RunAsync(TimeSpan duration, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, NeededBytes);
        using var children = new ChildProcesses(run);
        List<(string Way, NodeProcess Node)> nodes = [];
        try
        {
            foreach (var way in new[] { "http", "akka" })
            {
                var lun = await BenchDomain.CreateAsync(run, children, "lun-" + way, LunBytes, [], stop);
                for (var host = 1; host <= Nodes; host++)
                {
                    nodes.Add((way, await NodeProcess.StartAsync(children, run, lun, host, stop, $"{way[0]}{host}", "--messages", way)));
                }
            }
            progress($"{nodes.Count} nodes are running; waiting {Settling.TotalSeconds:0} s for them to become idle");
            await Task.Delay(Settling, stop);
            var before = nodes.ConvertAll(one => Cost(one.Node));
            var started = Stopwatch.GetTimestamp();
            progress($"measuring for {duration.TotalSeconds:0} s");
            await Task.Delay(duration, stop);
            var elapsed = Stopwatch.GetElapsedTime(started);
            var after = nodes.ConvertAll(one => Cost(one.Node));
            var results = nodes.Select((one, i) => (one.Way, Percent: 100 * (after[i].Processor - before[i].Processor) / elapsed, Memory: after[i].Memory >> 20))
                .GroupBy(one => one.Way).Select(way => new IdleBenchResult(way.Key, Math.Round(way.Average(one => one.Percent), 2), Math.Round(way.Average(one => one.Memory))));
            return [.. results];
        }
        finally
        {
            await Task.WhenAll(nodes.Select(one => one.Node.Process.EndAsync(TimeSpan.FromSeconds(20))));
            nodes.ForEach(one => one.Node.Dispose());
        }
    }

    public static (TimeSpan Processor, long Memory) Cost(NodeProcess node)
    {
        using var process = Process.GetProcessById(node.Process.Pid);
        return (process.TotalProcessorTime, process.WorkingSet64);
    }
}

/// <summary>The averages over a pool's nodes.</summary>
/// <param name="Way"><c>akka</c> or <c>http</c>.</param>
/// <param name="PercentOfCore">CPU time, as a percentage of one core.</param>
/// <param name="MemoryMiB">The resident set size.</param>
sealed record IdleBenchResult(string Way, double PercentOfCore, double MemoryMiB);
