using System.Diagnostics;

namespace OvirtSpm.Tools.Bench;

/// <summary>The time without extends after a failure of the SPM, and the cost of an extend, in two pools with default timeouts.</summary>
static class FailoverBench
{
    const int Extends = 400, Warmups = 100;

    public static async Task<IReadOnlyList<FailoverFigure>> RunAsync(int rounds, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, neededBytes: 1L << 30);
        using var children = new ChildProcesses(run);
        using var proven = new FailoverPool(run, children, "proven", stop);
        using var quick = new FailoverPool(run, children, "quick", stop);
        FailoverPool[] pools = [proven, quick];
        List<(FailoverPool Pool, string What, string Unit, double Value)> samples = [];
        progress("starting two pools of two nodes");
        await Task.WhenAll(pools.Select(pool => pool.StartAsync()));
        for (var extend = 0; extend < Warmups + Extends; extend++)
        {
            // Alternate the order, so that both pools see the same background load.
            foreach (var pool in extend % 2 == 0 ? pools : pools.Reverse())
            {
                var began = Stopwatch.GetTimestamp();
                await pool.ExtendAsync();
                samples.AddRange(extend < Warmups ? [] : [(pool, "an extend", "ms", Stopwatch.GetElapsedTime(began).TotalMilliseconds)]);
            }
        }
        for (var round = 1; round <= rounds; round++)
        {
            progress($"round {round} of {rounds}: killing each SPM's node, which restarts after 1 s");
            foreach (var pool in pools)
            {
                samples.Add((pool, "gap: node killed and restarted", "s", (await pool.CrashAsync()).TotalSeconds));
                await pool.SettleAsync();
            }
            progress($"round {round} of {rounds}: silencing each SPM's host");
            var gaps = await Task.WhenAll(pools.Select(pool => pool.SilenceAsync(comesBack: round < rounds)));
            samples.AddRange(pools.Zip(gaps, (pool, gap) => (pool, "gap: host dead", "s", gap.TotalSeconds)));
        }
        return
        [
            .. samples.GroupBy(sample => (sample.Pool.Takeover, sample.What, sample.Unit), sample => sample.Value).Select(one =>
                new FailoverFigure(one.Key.Takeover, one.Key.What, one.Key.Unit,
                    Percentile.Of([.. one], 0.5)!.Value, Math.Round(one.Max(), 3), one.Count())),
        ];
    }
}

/// <param name="Takeover"><c>proven</c> or <c>quick</c>.</param>
sealed record FailoverFigure(string Takeover, string What, string Unit, double Median, double Worst, int Samples);
