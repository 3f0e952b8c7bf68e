using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>A pool with every host id in use. Its nodes need two idle cores and 20 GiB of memory.</summary>
[Trait("suite", "cluster")]
public sealed class LargePoolTests : IAsyncDisposable
{
    const int Count = 239;
    const string OverHttp = "spm_messages_total{way=\"http\"}", OverAkka = "spm_messages_total{way=\"akka\"}";

    readonly LargePool pool = new();
    readonly List<GrowingWriter> writers = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var writer in writers)
        {
            await writer.DisposeAsync();
        }
        await pool.DisposeAsync();
    }

    [Fact(Explicit = true)]
    public async Task R32_a_large_pool_loses_no_write_through_a_failover_a_split_and_restarts()
    {
        Assert.SkipUnless(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >= Count * (85L << 20), "each node needs 85 MiB of memory");
        await pool.CreateAsync(Count);
        await BootAsync();
        await ReportIdleCostAsync();

        var spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        foreach (var host in pool.Hosts.Where(host => host != spm && host.Id % 5 == 0))
        {
            writers.Add(await GrowingWriter.CreateAsync(host));
        }
        await FailOverAsync(spm);
        await HealedAsync("a failover");

        spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        var beyond = writers.Last(writer => writer.Host != spm);
        await WhileWritingAsync([beyond], () => SplitAsync([spm, .. pool.Hosts.Where(host => host != spm).Take((Count / 3) - 1)], beyond));
        await HealedAsync("the repair of a split");

        spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        await BlockPortAsync(writers.First(writer => writer.Host != spm));
        await HealedAsync("the opening of the port");

        await RestartAsync(writers.Where(writer => writer.Host != spm).Take(5));
        await HealedAsync("five restarts");

        foreach (var writer in writers)
        {
            await writer.ReadBackAsync();
        }
        NodeCluster.Report($"{writers.Sum(one => one.Acknowledged)} writes read back, {writers.Sum(one => one.Refused)} were refused");
        Assert.All(pool.Hosts, host => Assert.DoesNotContain("failed unexpectedly", host.Machine.Log, StringComparison.Ordinal));
    }

    /// <summary>Four at a time, because a start takes about a second of processor time.</summary>
    async Task BootAsync()
    {
        await pool.Hosts[0].StartAsync();
        await pool.Hosts[0].JoinedAsync();
        await pool.Hosts[0].FavorAsync();
        await Parallel.ForEachAsync(pool.Hosts.Skip(1), new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (host, _) =>
            await host.StartAsync());
        await pool.HealthyAsync("the boot");
    }

    async Task ReportIdleCostAsync()
    {
        // The runtime is still compiling at first.
        await Task.Delay(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        var spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        var before = await Task.WhenAll(pool.Hosts.Select(host => host.UsageAsync()));
        await Task.Delay(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        var after = await Task.WhenAll(pool.Hosts.Select(host => host.UsageAsync()));

        var costs = after.Zip(before, (now, then) => (Seconds: now.Seconds - then.Seconds, now.Mib)).ToList();
        NodeCluster.Report($"the SPM: {costs[spm.Id - 1].Seconds:0.00} s of processor time per minute, {costs[spm.Id - 1].Mib} MiB");
        costs.RemoveAt(spm.Id - 1);
        NodeCluster.Report($"the others on average: {costs.Average(cost => cost.Seconds):0.00} s, {costs.Average(cost => cost.Mib):0} MiB");
        Assert.Empty(await pool.ProblemsAsync());
        Assert.Equal(spm, await pool.SpmAsync(pool.Hosts[0]));
    }

    async Task FailOverAsync(LargePool.Host spm)
    {
        await spm.StopAsync("KILL");
        var took = await LargePool.UntilAsync("a disk grows after the SPM's death", writers[0].GrowAsync);
        NodeCluster.Report($"a disk grows {took.TotalSeconds:0} s after the SPM's death");
        await (await pool.SpmAsync(writers[0].Host))!.FavorAsync();
        await spm.StartAsync();
    }

    static async Task WhileWritingAsync(IEnumerable<GrowingWriter> some, Func<Task> work)
    {
        var working = work();
        await Task.WhenAll([working, .. some.Select(WriteAsync)]);

        async Task WriteAsync(GrowingWriter writer)
        {
            while (!working.IsCompleted)
            {
                await writer.GrowAsync();
                await Task.WhenAny(working, Task.Delay(TimeSpan.FromSeconds(2)));
            }
        }
    }

    async Task SplitAsync(List<LargePool.Host> withSpm, GrowingWriter beyond)
    {
        await pool.SplitAsync(withSpm);
        var took = await LargePool.UntilAsync("the larger side has the SPM", async () =>
            await pool.SpmAsync(beyond.Host) is { } spm && !withSpm.Contains(spm));
        NodeCluster.Report($"the larger side has the SPM {took.TotalSeconds:0} s after the split");
        var (spm, written) = ((await pool.SpmAsync(beyond.Host))!, beyond.Acknowledged);
        await spm.FavorAsync();
        await LargePool.UntilAsync("the larger side gets space", () => Task.FromResult(beyond.Acknowledged > written));
        Assert.InRange((await beyond.Host.Client.HealthAsync()).Problems.Count, 1, 12);

        await pool.SplitAsync();
        await pool.HealthyAsync("the repair of a split, with writers");
        Assert.Equal(spm, await pool.SpmAsync(beyond.Host));
    }

    async Task BlockPortAsync(GrowingWriter writer)
    {
        var (host, spm, logged) = (writer.Host, await pool.SpmAsync(writer.Host), writer.Host.Machine.Log.Length);
        (await host.Machine.TypeAsync("for end in sport dport; do ip rule add ipproto tcp $end 8400 blackhole; done")).Succeeded();
        var written = writer.Acknowledged;
        await WhileWritingAsync([writer], () => host.Machine.SaysAsync("Check that the firewalls allow TCP port 8400"));

        Assert.True(writer.Acknowledged > written);
        var problem = Assert.Single(await pool.ProblemsAsync());
        Assert.Equal((ProblemCode.Node, host.Machine.Name), (problem.Code, Assert.Single(problem.Hosts)));
        Assert.Contains("Requests use HTTP instead", problem.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("is unreachable", host.Machine.Log[logged..], StringComparison.Ordinal);
        Assert.Equal(spm, await pool.SpmAsync(host));
        (await host.Machine.TypeAsync("for end in sport dport; do ip rule del ipproto tcp $end 8400 blackhole; done")).Succeeded();
    }

    static Task RestartAsync(IEnumerable<GrowingWriter> some) => Task.WhenAll(some.Select(async writer =>
    {
        await writer.Host.StopAsync();
        await writer.Host.StartAsync();
        await writer.Host.JoinedAsync();
        await writer.ConnectAsync();
    }));

    /// <summary>Health is clean, and from the first extend that travels as a message on, all do.</summary>
    async Task HealedAsync(string after)
    {
        await pool.HealthyAsync(after);
        var spm = await pool.SpmAsync(pool.Hosts[0]);
        foreach (var writer in writers.Where(writer => writer.Host != spm))
        {
            await LargePool.UntilAsync($"host {writer.Host.Id} sends messages after {after}", () => GrowsOverAkkaAsync(writer));
            for (var extend = 0; extend < 3; extend++)
            {
                Assert.True(await GrowsOverAkkaAsync(writer), $"an extend of host {writer.Host.Id} was no message after {after}");
            }
        }
    }

    static async Task<bool> GrowsOverAkkaAsync(GrowingWriter writer)
    {
        var (http, akka) = (await writer.Host.MetricAsync(OverHttp), await writer.Host.MetricAsync(OverAkka));
        return await writer.GrowAsync()
            && await writer.Host.MetricAsync(OverHttp) == http && await writer.Host.MetricAsync(OverAkka) > akka;
    }
}
