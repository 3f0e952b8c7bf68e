using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Tools.Bench;

/// <summary>
/// Measures a real node and the commands in a large pool. Command times include process startup, as users experience them.
/// </summary>
sealed class PoolBench(RunDirectory run, ChildProcesses children, Action<string> progress, CancellationToken stop)
{
    const int Rounds = 7;

    /// <summary>Time for a new node to finish JIT compilation and release its startup memory.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    readonly List<PoolFigure> figures = [];

    public static async Task<IReadOnlyList<PoolFigure>> RunAsync(
        int volumes, int hosts, int domains, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, 2L << 30);
        using var children = new ChildProcesses(run);
        var bench = new PoolBench(run, children, progress, stop);
        await (volumes > 0 ? bench.VolumesAsync(volumes) : Task.CompletedTask);
        await (hosts > 0 ? bench.HostsAsync(hosts) : Task.CompletedTask);
        if (domains > 0)
        {
            progress($"{domains} domains");
            bench.figures.AddRange(await new DomainsBench(run, children, stop).RunAsync(domains));
        }
        return bench.figures;
    }

    /// <summary>Uses a file domain, because a block domain has slots for only 1,947 volumes.</summary>
    async Task VolumesAsync(int most)
    {
        const string Scrape = "scrape the metrics";
        var share = Directory.CreateDirectory(run.At("share")).FullName;
        await SpmAsync("domain", "create", "--kind", "file", "--domain", share, "--io-timeout", "2");
        using var node = await BenchDomain.LeadAsync(run, children, share, "f", stop);
        Task<VolumeReply> CreateAsync(string format, string? parent = null) =>
            node.CreateVolumeAsync(new($"{Guid.NewGuid()}", null, 1L << 30, format, $"disk-{Guid.NewGuid():N}", Parent: parent), stop);
        var there = 0;
        await TimeAsync("no volumes", Scrape, node.Api.MetricsAsync);
        foreach (var count in new[] { 100, 1000, 5000 }.Where(count => count < most).Append(most))
        {
            var pool = $"{count} volumes";
            progress(pool);
            await Parallel.ForAsync(there, count, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, _) => await CreateAsync("raw"));
            there = count;
            await TimeAsync(pool, Scrape, node.Api.MetricsAsync);
            await TimeAsync(pool, "spm volume list", () => SpmAsync("volume", "list", "--url", node.Api.Address));
            await TimeAsync(pool, "the same without a node", () => SpmAsync("volume", "list", "--domain", share));
            await TimeAsync(pool, "create, snapshot, delete both", async () =>
            {
                var parent = (await CreateAsync("cow")).Volume;
                await node.Api.AskAsync(new DeleteVolumeRequest((await CreateAsync("cow", parent)).Volume)).WaitAsync(stop);
                await node.Api.AskAsync(new DeleteVolumeRequest(parent)).WaitAsync(stop);
            });
        }
        node.Process.Kill();
    }

    /// <summary>
    /// Uses the default timeouts. The other hosts are simulated: this process renews their host ids, and they send no messages.
    /// </summary>
    async Task HostsAsync(int count)
    {
        var lun = await BenchDomain.CreateAsync(run, children, "lun", 12L << 30, BenchDomain.DefaultTimeout, stop);
        using var node = await BenchDomain.LeadAsync(run, children, lun, null, stop);
        await IdleAsync("1 host", node);
        using var domain = await PoolDomain.OpenAsync(LunAccess.OpenLun(lun, readOnly: false));
        var others = Enumerable.Range(2, count - 1).Select(id => new Membership(
            domain, new HostIdentity(id, $"host{id}", "/", Guid.NewGuid(), Guid.NewGuid(), "", ThisHost.Build), domain.Timing, ThisHost.BootClock, ThisHost.Choice)).ToList();
        await Task.WhenAll(others.Select(host => host.JoinAsync(stop)));
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var renewing = Task.WhenAll(others.Select(host => (Task)host.Keeper!.RunAsync(ended.Token)));
        await IdleAsync($"{count} hosts", node);
        await ended.CancelAsync();
        await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    async Task IdleAsync(string pool, NodeProcess node)
    {
        progress(pool);
        await Task.Delay(Rest, stop);
        var before = IdleBench.Cost(node);
        await Task.Delay(Rest, stop);
        var after = IdleBench.Cost(node);
        figures.Add(new(pool, "idle SPM", Math.Round(100 * (after.Processor - before.Processor) / Rest, 1), "% of a core"));
        figures.Add(new(pool, "idle SPM", after.Memory >> 20, "MiB"));
        await TimeAsync(pool, "spm status", () => SpmAsync("status", "--url", node.Api.Address));
        await TimeAsync(pool, "spm host list", () => SpmAsync("host", "list", "--url", node.Api.Address));
    }

    async Task TimeAsync(string pool, string what, Func<Task> work)
    {
        var milliseconds = await Timing.MillisecondsAsync(Rounds, work);
        figures.Add(new(pool, what, Math.Round(Percentile.Of(milliseconds, 0.5)!.Value), "ms"));
    }

    Task SpmAsync(params string[] arguments) => BenchDomain.SpmAsync(children, arguments, stop);
}

sealed record PoolFigure(string Pool, string What, double Value, string Unit);
