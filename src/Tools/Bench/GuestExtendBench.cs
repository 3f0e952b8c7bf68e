namespace OvirtSpm.Tools.Bench;

/// <summary>Extends driven by the write thresholds of real QEMUs, on one node.</summary>
/// <remarks>
/// A steadily written volume is extended about once a second at any write rate, because the chunk size follows the rate. Getting many
/// extends quickly therefore takes many guests. Small extents, and a rate below one extent per second, limit the data written.
/// </remarks>
static class GuestExtendBench
{
    const long LunBytes = 16L << 30, VirtualBytes = 2L << 30, NeededBytes = 4L << 30;
    const int ExtentBytes = 4 << 20, Guests = 16;

    /// <summary>
    /// Each guest nearly fills its initial allocation, then writes at just under one extent per second, for longer than the benchmark
    /// needs.
    /// </summary>
    static readonly WritePlan plan = new(512 << 20, 512 << 20, TimeSpan.FromSeconds(400 / 3.75), 128 << 10, 2, HeadBytes: 112 << 20);

    /// <summary>The delay between guest starts. Guests that started together would keep reaching their thresholds together.</summary>
    static readonly TimeSpan StartInterval = TimeSpan.FromSeconds(1.1 / Guests);

    static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    /// <param name="extends">The minimum number of extends to measure.</param>
    /// <param name="progress">Receives occasional progress messages.</param>
    /// <exception cref="Refusal">A tool is missing, or the node failed.</exception>
    public static async Task<GuestExtendResult> RunAsync(int extends, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, NeededBytes);
        using var children = new ChildProcesses(run);
        using var node = await BenchDomain.LeadAsync(run, children, LunBytes, ["--extent-size", $"{ExtentBytes}"], stop);

        List<DemoGuest> guests = [];
        List<Task> writing = [];
        try
        {
            for (var number = 1; number <= Guests; number++)
            {
                guests.Add(await DemoGuest.StartAsync(children, run, node, $"guest{number}", VirtualBytes, plan, stop));
            }
            progress($"{Guests} guests are ready");
            var before = await NodeFigures.ReadAsync(node, stop);
            foreach (var guest in guests)
            {
                writing.Add(guest.Writer.RunAsync(Task.CompletedTask, stop));
                await Task.Delay(StartInterval, stop);
            }
            await MeasureAsync(node, extends, Task.WhenAll(writing), progress, stop);
            guests.ForEach(guest => guest.Writer.FinishEarly());
            await Task.WhenAll(writing);
            var latencies = await LatenciesAsync(node, stop);
            var storage = (await NodeFigures.ReadAsync(node, stop)).MeanMilliseconds("spm_commit_storage_seconds", before);
            foreach (var guest in guests)
            {
                await guest.ShutDownAsync(stop);
            }
            await node.Process.EndAsync(TimeSpan.FromSeconds(20));
            return new(
                latencies.Count, Percentile.Of(latencies, 0.5)!.Value, Percentile.Of(latencies, 0.99)!.Value, Percentile.Of(latencies, 1)!.Value,
                guests.Sum(guest => guest.Writer.Errors), storage, Math.Round(latencies.Average() - storage, 2));
        }
        finally
        {
            foreach (var guest in guests)
            {
                await guest.DisposeAsync();
            }
        }
    }

    static async Task MeasureAsync(NodeProcess node, int extends, Task written, Action<string> progress, CancellationToken stop)
    {
        while (await LatenciesAsync(node, stop) is var latencies && latencies.Count < extends)
        {
            if (written.IsCompleted)
            {
                throw Refusal.Unavailable($"only {latencies.Count} extends although {Guests} guests wrote {plan.TotalBytes >> 20} MiB each: is the chunk very large?");
            }
            progress($"{latencies.Count} extends, p50 {Percentile.Of(latencies, 0.5):0.00} ms, p99 {Percentile.Of(latencies, 0.99):0.00} ms");
            await Task.Delay(ProgressInterval, stop);
        }
    }

    static async Task<IReadOnlyList<double>> LatenciesAsync(NodeProcess node, CancellationToken stop) =>
        [.. (await node.Api.GuestsAsync().WaitAsync(stop)).SelectMany(guest => guest.Disks).SelectMany(disk => disk.LatenciesMilliseconds)];
}
