using System.Runtime.CompilerServices;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>A guest that is watched through a QMP socket of its own.</summary>
internal sealed class QmpMonitor(string name, QmpConnection connection) : IGuestMonitor
{
    public string Name => name;

    public string Trouble => connection.Trouble;

    public event Action? Changed
    {
        add => connection.Changed += value;
        remove => connection.Changed -= value;
    }

    public async IAsyncEnumerable<IGuestSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        await foreach (var opened in connection.SessionsAsync(stop))
            yield return new Session(opened, new());
    }

    private static GuestEvent? Translate(QmpEvent happened) => happened.Name switch
    {
        "BLOCK_WRITE_THRESHOLD" => new GuestEvent.ThresholdPassed(
            happened.Data.Text("node-name") ?? "", happened.Data.Number("write-threshold") ?? 0,
            happened.Data.Number("amount-exceeded") ?? 0, happened.ArrivedTimestamp),
        // werror=report and ignore do not pause the guest, so there is nothing to resume.
        "BLOCK_IO_ERROR" when happened.Data.Text("action") == "stop" => new GuestEvent.IoError(
            happened.Data.Text("node-name") ?? "", happened.Data.Flag("nospace"), happened.ArrivedTimestamp),
        "RESUME" => new GuestEvent.Resumed(),
        "STOP" => new GuestEvent.Paused(),
        "BLOCK_JOB_COMPLETED" or "BLOCK_JOB_CANCELLED" or "BLOCK_JOB_READY" or "DEVICE_DELETED" => new GuestEvent.DisksChanged(),
        // The job is dismissed: after a stream, the nodes can be read again.
        "JOB_STATUS_CHANGE" when happened.Data.Text("status") == "null" => new GuestEvent.DisksChanged(),
        _ => null,
    };

    internal sealed class Session(QmpSession qmp, NodeCache nodes) : IGuestSession
    {
        public GuestOrders Orders { get; } = new(qmp) { Nodes = nodes };

        public async IAsyncEnumerable<GuestEvent> EventsAsync([EnumeratorCancellation] CancellationToken stop)
        {
            // ReadAllAsync would leave the caller's scheduler.
            while (await qmp.Events.WaitToReadAsync(stop))
            {
                if (!qmp.Events.TryRead(out var happened))
                    continue;
                if (happened.Name == "DEVICE_DELETED")
                    nodes.Clear();
                if (Translate(happened) is { } known)
                    yield return known;
            }
        }

        public async ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop) =>
            await BlockPoll.RunAsync(Orders, scope).WaitAsync(stop);

        public Task<string> RunStatusAsync(CancellationToken stop) => Orders.RunStatusAsync().WaitAsync(stop);

        public async Task<MigrationPhase> MigrationAsync(CancellationToken stop) =>
            ((await qmp.ExecuteAsync("query-migrate", null, stop)).Text("status"),
                (await qmp.ExecuteAsync("query-status", null, stop)).Text("status")) switch
            {
                (_, "inmigrate") => MigrationPhase.Incoming,
                (_, "postmigrate") => MigrationPhase.Switching,
                (_, "finish-migrate") => MigrationPhase.Sending,
                ("completed", _) => MigrationPhase.Arrived,
                (null or "none" or "failed" or "cancelled", _) => MigrationPhase.None,
                _ => MigrationPhase.Sending,
            };

        public async Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) =>
            await qmp.ExecuteAsync("block-set-write-threshold", json =>
            {
                json.WriteString("node-name", node);
                json.WriteNumber("write-threshold", offsetBytes);
            }, stop);

        public async Task PauseAsync(CancellationToken stop) => await qmp.ExecuteAsync("stop", null, stop);

        public async Task ResumeAsync(CancellationToken stop) => await qmp.ExecuteAsync("cont", null, stop);

        public async Task KillAsync(CancellationToken stop) => await qmp.ExecuteAsync("quit", null, stop);
    }
}
