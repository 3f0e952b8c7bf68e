using System.Threading.Channels;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Guests.Tests;

/// <summary>A session to whose events a test can add those that only libvirt reports.</summary>
sealed class ScriptedSession(IGuestSession inner) : IGuestSession
{
    readonly Channel<GuestEvent> events = Channel.CreateUnbounded<GuestEvent>(new() { AllowSynchronousContinuations = true });

    public GuestOrders? Orders => inner.Orders;

    public bool Raise(GuestEvent happened) => events.Writer.TryWrite(happened);

    public IAsyncEnumerable<GuestEvent> EventsAsync(CancellationToken stop)
    {
        _ = PassOnAsync(stop);
        return events.Reader.ReadAllAsync(stop);
    }

    public ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop) => inner.PollAsync(last, scope, stop);

    public Task<string> RunStatusAsync(CancellationToken stop) => inner.RunStatusAsync(stop);

    public Task<MigrationPhase> MigrationAsync(CancellationToken stop) => inner.MigrationAsync(stop);

    public Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) =>
        inner.SetThresholdAsync(node, offsetBytes, stop);

    public Task PauseAsync(CancellationToken stop) => inner.PauseAsync(stop);

    public Task ResumeAsync(CancellationToken stop) => inner.ResumeAsync(stop);

    public Task KillAsync(CancellationToken stop) => inner.KillAsync(stop);

    async Task PassOnAsync(CancellationToken stop)
    {
        try
        {
            await foreach (var happened in inner.EventsAsync(stop))
            {
                Raise(happened);
            }
        }
        catch (Exception ended) when (ended is QmpSessionException or OperationCanceledException)
        {
            events.Writer.TryComplete(ended);
        }
    }
}
