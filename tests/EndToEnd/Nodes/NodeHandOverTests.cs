using System.Collections.Concurrent;
using System.Diagnostics;
using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>The role moves as planned: how long nobody serves, and that nothing is lost.</summary>
[Trait("suite", "cluster")]
public sealed class NodeHandOverTests
{
    const long Step = 8L << 20;

    [Fact]
    public async Task Ten_hand_overs_leave_the_pool_without_an_SPM_for_a_moment_only_and_lose_nothing()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        var nodes = await cluster.StartAsync(1, 2, 3);
        await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        var volume = await NodeCluster.CreateVolumeAsync(nodes[0]);
        await using var asking = new Acknowledgements(volume, nodes);
        await asking.MoreAsync(20);

        var told = new List<double>();
        for (var round = 0; round < 10; round++)
        {
            // Asked of any node; the next one is named in turn, so that each leads and each is new to it once.
            var leader = await NodeCluster.LeaderAsync(nodes);
            var to = nodes[(Array.IndexOf(nodes, leader) + 1) % nodes.Length];
            var ask = nodes[round % nodes.Length].Client;
            // A host that a loaded machine keeps from saying "ready" for a second is not handed to; nothing has happened then.
            await NodeCluster.WaitAsync($"hand-over {round} to host {to.HostId}", async () =>
            {
                var reply = await ask.HandOverAsync(new HandOverRequest(to.HostId.ToString(), null));
                told.Add(reply.Milliseconds);
                return reply.ToHostId == to.HostId;
            });
            await asking.MoreAsync(20);
        }
        await asking.StopAsync();

        var gaps = asking.Gaps();
        Assert.True(gaps.Count >= 10, $"{gaps.Count} changes of epoch");
        NodeCluster.Report($"hand-over, last answer of the old SPM to the first of the new one, ms: p50 {gaps[5]:0} max {gaps[^1]:0}; as the old SPM saw it: p50 {told.Order().ElementAt(5):0} max {told.Max():0}; {asking.Refused} requests refused and asked again");
        // No successor waited for a lease to expire.
        await NodeCluster.WaitAsync("ten takeovers are in the event log", async () => (await nodes[0].TakeoversAsync()).Count >= 10);
        Assert.All(await nodes[0].TakeoversAsync(), why => Assert.Contains("released the role", why, StringComparison.Ordinal));
        var seen = await nodes[0].Client.AskAsync(new GetVolumeRequest($"{volume}"));
        Assert.True(seen.AllocatedBytes >= asking.LargestBytes, $"{seen.AllocatedBytes} < {asking.LargestBytes}");
    }

    /// <summary>A client that extends one volume step by step through any node and notes when each answer came.</summary>
    sealed class Acknowledgements : IAsyncDisposable
    {
        readonly CancellationTokenSource stop = new();
        readonly ConcurrentQueue<(long Bytes, TimeSpan At, ulong Epoch)> answers = [];
        readonly Stopwatch clock = Stopwatch.StartNew();
        readonly Task running;
        int refused;

        public Acknowledgements(Guid volume, TestNode[] through) => running = RunAsync(volume, through);

        public int Refused => Volatile.Read(ref refused);

        public long LargestBytes => answers.Max(answer => answer.Bytes);

        public async Task MoreAsync(int count)
        {
            var wanted = answers.Count + count;
            await NodeCluster.WaitAsync($"{wanted} answers", () => Task.FromResult(answers.Count >= wanted || running.IsFaulted));
            Assert.False(running.IsFaulted, $"{running.Exception}");
        }

        /// <summary>Between the last answer of one epoch and the first of the next, ascending.</summary>
        public List<double> Gaps()
        {
            var all = answers.ToArray();
            return [.. all.Zip(all.Skip(1)).Where(pair => pair.First.Epoch != pair.Second.Epoch)
                .Select(pair => (pair.Second.At - pair.First.At).TotalMilliseconds).Order()];
        }

        public async Task StopAsync()
        {
            await stop.CancelAsync();
            await running;
        }

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await Task.WhenAny(running);
        }

        async Task RunAsync(Guid volume, TestNode[] through)
        {
            var size = 128L << 20;
            for (var turn = 0; !stop.IsCancellationRequested; turn++)
            {
                try
                {
                    var reply = await through[turn % through.Length].Client.AskAsync(new ExtendVolumeRequest(size, null, null, null) { Volume = $"{volume}" });
                    answers.Enqueue((size, clock.Elapsed, reply.Epoch));
                    size += Step;
                }
                catch (Refusal refusal) when (refusal.Code is RefusalCode.Unavailable or RefusalCode.NotLeader or RefusalCode.OutcomeUnknown)
                {
                    Interlocked.Increment(ref refused);
                    TestContext.Current.TestOutputHelper?.WriteLine($"refused: {refusal.Message}");
                }
                await Task.Delay(5);
            }
        }
    }
}
