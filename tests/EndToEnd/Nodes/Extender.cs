using System.Collections.Concurrent;
using System.Diagnostics;
using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A client that asks for one step more after every answer, and asks again what was refused.</summary>
sealed class Extender : IAsyncDisposable
{
    public const long StepBytes = 8L << 20;

    readonly CancellationTokenSource stop = new();
    readonly ConcurrentQueue<long> acknowledged = [];
    readonly Task running;

    public Extender(Guid volume, IReadOnlyList<TestNode> through) => running = RunAsync(volume, through);

    public IReadOnlyList<long> Acknowledged => [.. acknowledged];

    public TimeSpan Longest { get; private set; }

    public async Task AcknowledgedAsync(int count)
    {
        await NodeCluster.WaitAsync(
            $"{count} extends acknowledged, {Acknowledged.Count} are",
            () => Task.FromResult(acknowledged.Count >= count || running.IsFaulted));
        if (running.IsFaulted)
        {
            await running;
        }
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

    async Task RunAsync(Guid volume, IReadOnlyList<TestNode> through)
    {
        var size = 128L << 20;
        for (var turn = 0; !stop.IsCancellationRequested; size += StepBytes)
        {
            var asked = Stopwatch.StartNew();
            while (!stop.IsCancellationRequested)
            {
                try
                {
                    var reply = await through[turn++ % through.Count].Client.AskAsync(new ExtendVolumeRequest(size, null, null, null) { Volume = $"{volume}" });
                    Assert.Equal(size, reply.AllocatedBytes);
                    acknowledged.Enqueue(size);
                    Longest = asked.Elapsed > Longest ? asked.Elapsed : Longest;
                    break;
                }
                catch (Refusal refusal) when (refusal.Code is RefusalCode.Unavailable or RefusalCode.NotLeader or RefusalCode.OutcomeUnknown)
                {
                    await Task.Delay(20);
                }
            }
            await Task.Delay(10);
        }
    }
}
