namespace OvirtSpm.Tools.Bench;

/// <summary>
/// Measures an SPM's lease renewals while its guests write at full speed, half of them in 1 MiB blocks and half in 4 KiB blocks.
/// </summary>
static class BusyNodeBench
{
    const long DiskBytes = 128L << 20;
    const string Renewals = "spm_lease_renewal_seconds";

    public static async Task<BusyNodeResult> RunAsync(int guests, TimeSpan time, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, (guests + 4) * DiskBytes);
        using var children = new ChildProcesses(run);
        var fio = new Fio(children, DiskBytes);
        await fio.RequireAsync(stop);
        using var node = await BenchDomain.LeadAsync(run, children, (12L << 30) + (guests * DiskBytes), BenchDomain.DefaultTimeout, stop);
        List<(string[] Disk, DiskLoad Load)> writers = [];
        while (writers.Count < guests)
        {
            writers.Add((Fio.OverNbd(await BenchDomain.ServeRawAsync(node, DiskBytes, stop)), new("randwrite", writers.Count % 2 == 0 ? 1 << 20 : 4096, 16)));
        }
        progress($"{guests} guests write for {time.TotalSeconds:0} s");
        var first = await node.Api.StatusAsync().WaitAsync(stop);
        var (last, margin) = (first, first.LeaseMarginSeconds);
        var writing = Task.WhenAll(writers.Select(writer => fio.MeasureAsync(writer.Disk, writer.Load, time, stop)));
        while (!writing.IsCompleted)
        {
            await Task.Delay(200, stop);
            last = await node.Api.StatusAsync().WaitAsync(stop);
            margin = Math.Min(margin, last.LeaseMarginSeconds);
        }
        var (done, metrics) = (await writing, await NodeFigures.ReadAsync(node, stop));
        return new(
            guests, Math.Round(done.Sum(one => one.PerSecond)), Math.Round(done.Zip(writers, (one, writer) => one.PerSecond * writer.Load.BlockBytes).Sum() / (1 << 20)),
            metrics[Renewals + "_count"], metrics["spm_lease_renewal_failures_total"], metrics.MeanMilliseconds(Renewals), margin, last.Epoch == first.Epoch);
    }
}

/// <param name="LeastMarginSeconds">The lowest remaining time observed on a lease that lasts 80 s and is renewed every 20.5 s.</param>
sealed record BusyNodeResult(
    int Guests, double WritesPerSecond, double MiBPerSecond, double Renewals, double FailedRenewals, double RenewalMeanMilliseconds, double LeastMarginSeconds, bool StayedSpm);
