using OvirtSpm.Contracts;
using OvirtSpm.Interop.Nodes;

namespace OvirtSpm.Interop.Machines;

/// <summary>More hosts than Akka's heartbeats cover, even on each side of a split. The nodes need two idle cores.</summary>
[Trait("suite", "cluster")]
public sealed class LargePoolTests : IAsyncDisposable
{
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
    public async Task R32_22_nodes_lose_no_write_through_a_simultaneous_boot_a_split_a_blocked_port_and_a_rolling_restart()
    {
        await pool.CreateAsync(22);
        await Task.WhenAll(pool.Hosts.Select(host => host.StartAsync()));
        await pool.HealthyAsync("a simultaneous boot");

        var spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        var others = pool.Hosts.Where(host => host != spm).ToList();
        writers.Add(await GrowingWriter.CreateAsync(others[0]));
        writers.Add(await GrowingWriter.CreateAsync(others[^1]));
        await WhileWritingAsync(writers, () => SplitAsync([spm, .. others.Take(9)], others[^1]));
        await HealedAsync("the repair of a split");

        await BlockPortAsync(writers[0]);
        await HealedAsync("the opening of the port");

        await RestartEachAsync();
        await HealedAsync("a rolling restart");

        foreach (var writer in writers)
        {
            await writer.ReadBackAsync();
            NodeCluster.Report($"host {writer.Host.Id}: {writer.Acknowledged} writes read back, {writer.Refused} were refused");
        }
        Assert.All(pool.Hosts, host => Assert.DoesNotContain("failed unexpectedly", host.Machine.Log, StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task Thirty_idle_nodes_stay_healthy_and_report_their_cost()
    {
        await pool.CreateAsync(30);
        foreach (var some in pool.Hosts.Chunk(10))
        {
            await Task.WhenAll(some.Select(host => host.StartAsync()));
        }
        await pool.HealthyAsync("the boot");
        // The runtime is still compiling at first.
        await Task.Delay(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);

        var spm = (await pool.SpmAsync(pool.Hosts[0]))!;
        var before = await Task.WhenAll(pool.Hosts.Select(host => host.UsageAsync()));
        await Task.Delay(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        var after = await Task.WhenAll(pool.Hosts.Select(host => host.UsageAsync()));

        var costs = after.Zip(before, (now, then) => (Seconds: now.Seconds - then.Seconds, now.Mib)).ToList();
        NodeCluster.Report($"the SPM: {costs[spm.Id - 1].Seconds:0.0} s of processor time per minute, {costs[spm.Id - 1].Mib} MiB");
        costs.RemoveAt(spm.Id - 1);
        NodeCluster.Report($"the others on average: {costs.Average(cost => cost.Seconds):0.0} s, {costs.Average(cost => cost.Mib):0} MiB");
        Assert.Empty(await pool.ProblemsAsync());
        Assert.Equal(spm, await pool.SpmAsync(pool.Hosts[0]));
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

    async Task SplitAsync(List<LargePool.Host> withSpm, LargePool.Host beyond)
    {
        await pool.SplitAsync(withSpm);
        var took = await LargePool.UntilAsync("the larger side has the SPM", async () =>
            await pool.SpmAsync(beyond) is { } spm && !withSpm.Contains(spm));
        NodeCluster.Report($"the larger side has the SPM {took.TotalSeconds:0} s after the split");
        var (spm, written) = (await pool.SpmAsync(beyond), writers[1].Acknowledged);
        // Long enough for the SPM to down the other side, which then has to join afresh.
        await Task.Delay(TimeSpan.FromSeconds(25));
        await LargePool.UntilAsync("the larger side gets space", () => Task.FromResult(writers[1].Acknowledged > written));

        await pool.SplitAsync();
        await pool.HealthyAsync("the repair of a split, with writers");
        Assert.Equal(spm, await pool.SpmAsync(beyond));
    }

    async Task BlockPortAsync(GrowingWriter writer)
    {
        var (host, spm, logged) = (writer.Host, await pool.SpmAsync(writer.Host), writer.Host.Machine.Log.Length);
        (await host.Machine.TypeAsync("for end in sport dport; do ip rule add ipproto tcp $end 8400 blackhole; done")).Succeeded();
        var written = writer.Acknowledged;
        await WhileWritingAsync(writers, () => host.Machine.SaysAsync("Check that the firewalls allow TCP port 8400"));

        Assert.True(writer.Acknowledged > written);
        var problem = Assert.Single(await pool.ProblemsAsync());
        Assert.Equal((ProblemCode.Node, host.Machine.Name), (problem.Code, Assert.Single(problem.Hosts)));
        Assert.Contains("Requests use HTTP instead", problem.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("is unreachable", host.Machine.Log[logged..], StringComparison.Ordinal);
        Assert.Equal(spm, await pool.SpmAsync(host));
        (await host.Machine.TypeAsync("for end in sport dport; do ip rule del ipproto tcp $end 8400 blackhole; done")).Succeeded();
    }

    /// <summary>Two at a time, because each takes 20 s to acquire its host id.</summary>
    async Task RestartEachAsync()
    {
        foreach (var pair in pool.Hosts.Chunk(2))
        {
            var interrupted = writers.FindAll(writer => pair.Contains(writer.Host));
            await WhileWritingAsync(writers.Except(interrupted), () => Task.WhenAll(pair.Select(RestartAsync)));
            await Task.WhenAll(interrupted.Select(writer => writer.ConnectAsync()));
        }

        static async Task RestartAsync(LargePool.Host host)
        {
            await host.StopAsync();
            await host.StartAsync();
        }
    }

    /// <summary>Health is clean, and from the first extend that travels as a message on, all do.</summary>
    async Task HealedAsync(string after)
    {
        await pool.HealthyAsync(after);
        var spm = await pool.SpmAsync(pool.Hosts[0]);
        foreach (var writer in writers.Where(writer => writer.Host != spm))
        {
            var took = await LargePool.UntilAsync($"host {writer.Host.Id} sends messages after {after}", () => GrowsOverAkkaAsync(writer));
            NodeCluster.Report($"host {writer.Host.Id} sends its extends as messages {took.TotalSeconds:0} s later");
            for (var extend = 0; extend < 10; extend++)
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
