using System.Runtime.CompilerServices;
using System.Threading.Channels;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>A guest that is polled through its manager's QMP socket, with one short connection for each request.</summary>
/// <remarks>
/// QEMU sends a late reply to whichever client is connected by then, and that fails the manager's command. So a conversation is not
/// cut short: a caller that gives up leaves it running. While the manager is connected, QEMU keeps the next client waiting.
/// </remarks>
public sealed class BorrowedMonitor(IQmpTransport transport, TimeProvider clock) : IGuestMonitor, IGuestSession
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private static readonly QmpLimits LongTimeouts =
        QmpLimits.Default with { GreetingTimeout = Timeout.InfiniteTimeSpan, CommandTimeout = TimeSpan.FromMinutes(2) };

    private readonly SemaphoreSlim talking = new(1);
    private readonly NodeCache nodes = new();
    private volatile Channel<GuestEvent> events = NewEvents();

    public string Name => transport.Name;

    public string Trouble { get; private set; } = "not connected yet";

    public event Action? Changed;

    /// <summary>Always null: a live task depends on events, and its connection would lock the manager out.</summary>
    public GuestOrders? Orders => null;

    /// <summary>A session lasts until a connection fails.</summary>
    public async IAsyncEnumerable<IGuestSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            events = NewEvents();
            nodes.Clear();
            Task greeted = WithSessionAsync(_ => Task.FromResult(true), stop);
            await greeted.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            Trouble = greeted.Exception?.InnerException?.Message ?? "";
            Changed?.Invoke();
            if (greeted.IsCompletedSuccessfully)
                yield return this;
            await Task.WhenAny(Task.Delay(PollInterval / 2, clock, stop));
        }
    }

    public IAsyncEnumerable<GuestEvent> EventsAsync(CancellationToken stop) => events.Reader.ReadAllAsync(stop);

    public async ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop)
    {
        var state = await WithSessionAsync(qemu => qemu.PollAsync(last, scope, default).AsTask(), stop);
        return state with { Nodes = state.Nodes.ToDictionary(node => node.Key, node => node.Value with { WriteThresholdBytes = null }) };
    }

    public Task<string> RunStatusAsync(CancellationToken stop) => WithSessionAsync(qemu => qemu.RunStatusAsync(default), stop);

    public Task<MigrationPhase> MigrationAsync(CancellationToken stop) => WithSessionAsync(qemu => qemu.MigrationAsync(default), stop);

    /// <summary>
    /// Does nothing, because no connection would receive the event. The watch compares each polled offset with its own threshold.
    /// </summary>
    public Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) => Task.CompletedTask;

    public Task PauseAsync(CancellationToken stop) => WithSessionAsync(async qemu =>
    {
        await qemu.PauseAsync(default);
        return true;
    }, stop);

    public async Task ResumeAsync(CancellationToken stop)
    {
        if (await IfPausedByErrorAsync(qemu => qemu.ResumeAsync(default), stop))
            events.Writer.TryWrite(new GuestEvent.Resumed());
    }

    public async Task KillAsync(CancellationToken stop)
    {
        if (!await IfPausedByErrorAsync(qemu => qemu.KillAsync(default), stop))
            throw new QmpSessionException("its manager has changed its state");
    }

    /// <summary>As with a QMP session, an event reaches the watch on the thread that reports it, and so in order with the polls.</summary>
    private static Channel<GuestEvent> NewEvents() => Channel.CreateUnbounded<GuestEvent>(new() { AllowSynchronousContinuations = true });

    /// <summary>Runs the action only if the guest is still paused on an I/O error: its manager may have resumed or migrated it.</summary>
    private Task<bool> IfPausedByErrorAsync(Func<IGuestSession, Task> act, CancellationToken stop) => WithSessionAsync(async qemu =>
    {
        var isPaused = await qemu.RunStatusAsync(default) == "io-error";
        await (isPaused ? act(qemu) : Task.CompletedTask);
        return isPaused;
    }, stop);

    private async Task<T> WithSessionAsync<T>(Func<IGuestSession, Task<T>> talk, CancellationToken stop)
    {
        await talking.WaitAsync(stop);
        return await RunToCompletionAsync().WaitAsync(stop);

        async Task<T> RunToCompletionAsync()
        {
            try
            {
                await using var qmp = await QmpSession.OpenAsync(await transport.ConnectAsync(default), LongTimeouts, clock, default);
                return await talk(new QmpMonitor.Session(qmp, nodes));
            }
            catch (IOException failed)
            {
                var ended = new QmpSessionException(failed.Message, failed);
                events.Writer.TryComplete(ended);
                throw ended;
            }
            finally
            {
                talking.Release();
            }
        }
    }
}
