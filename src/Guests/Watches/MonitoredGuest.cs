using Microsoft.Extensions.Logging;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Watches;

/// <summary>Runs the watch of one guest, and describes its state for the API.</summary>
sealed class MonitoredGuest
{
    /// <summary>
    /// The extend latencies kept per disk: more than the longest benchmark needs. Older ones remain only in the histogram.
    /// </summary>
    const int LatenciesKept = 4096;

    const string NoDiskHere =
        "this node serves none of the disks that it writes to, so none is extended; unless it only reads, "
        + "watch it from the node on its own host, or activate them here again";

    readonly CancellationTokenSource stop = new();
    readonly Dictionary<VolumeKey, (long Extends, List<double> Milliseconds)> history = [];
    readonly Lock guard = new();
    readonly Task running;
    readonly Func<DiskState, GrowthReply?> weigh;
    readonly Func<Guid, long>? growsAlone;
    readonly ILogger log;
    readonly TaskCompletionSource seen = new(TaskCreationOptions.RunContinuationsAsynchronously);
    bool wasOnError;

    public MonitoredGuest(
        string name, string qmp, GuestWatch watch, Func<DiskState, GrowthReply?> weigh, Func<Guid, long>? growsAlone, ILogger log)
    {
        (Name, Qmp, Watch, this.weigh, this.growsAlone, this.log) = (name, qmp, watch, weigh, growsAlone, log);
        watch.Changed += OnChanged;
        running = RunAsync().NoteDefects("a guest's watch");
        async Task RunAsync()
        {
            using var scope = new LogScope("guest", name);
            await watch.RunAsync(stop.Token);
        }
    }

    public string Name { get; }

    public string Qmp { get; }

    public GuestWatch Watch { get; }

    /// <summary>Completes once the guest's disks have been read, or the socket turns out not to belong to a guest.</summary>
    public Task Seen => seen.Task;

    public async Task StopAsync()
    {
        stop.Cancel();
        await running;
        stop.Dispose();
    }

    public GuestReply Describe()
    {
        var state = Watch.State;
        lock (guard)
        {
            return new GuestReply(
                Name, Qmp, state.Connected ? state.RunStatus : GuestReply.NotConnected,
                // While the monitor is connected, a lost disk has been removed from the guest, so omit it.
                [.. state.Disks.Where(disk => !state.Connected || disk.Phase != DiskPhase.Lost).Select(Describe)],
                state.Detail.Length > 0 ? state.Detail : state is { Connected: true, Disks.Count: 0 } ? NoDiskHere : null,
                state.IsPausedOnError, ResumeBehaviors.Name(state.Policy.Behavior),
                state.Policy.Behavior is ResumeBehavior.Kill ? state.Policy.KillAfter.TotalSeconds : null);
        }
    }

    public DiskState? Disk(Guid volume) => Watch.State.Disks.FirstOrDefault(disk => disk.Volume.Volume == volume);

    GuestDiskReply Describe(DiskState disk) => new(
        disk.Volume.Volume.ToString(), disk.PausedForSpace ? "paused" : disk.Failed ? "failed" : disk.Phase.ToString().ToLowerInvariant(),
        growsAlone?.Invoke(disk.Volume.Volume) ?? disk.AllocatedBytes, disk.HighestWrittenBytes,
        disk.ThresholdBytes is GuestService.Never ? null : disk.ThresholdBytes, (int)disk.Extends, disk.LastLatency?.TotalMilliseconds,
        disk.Detail.Length > 0 ? disk.Detail : null, history.TryGetValue(disk.Volume, out var seen) ? [.. seen.Milliseconds] : [],
        weigh(disk));

    /// <summary>Called after every state change. Logs storage errors, and records each extend's latency once.</summary>
    void OnChanged(GuestState state)
    {
        if (state.Connected || state.Detail == GuestWatch.NoGuest)
        {
            seen.TrySetResult();
        }
        lock (guard)
        {
            if (state.IsPausedOnError != wasOnError)
            {
                wasOnError = state.IsPausedOnError;
                log.Write(wasOnError ? LogLevel.Warning : LogLevel.Information, $"guest '{Name}' " + (wasOnError
                    ? $"is paused on a storage error; its resume behavior is {ResumeBehaviors.Name(state.Policy.Behavior)}"
                    : state.Connected ? $"is no longer paused on a storage error: {state.RunStatus}"
                    : state.Detail is "" ? "has disconnected while it was paused" : state.Detail));
            }
            foreach (var disk in state.Disks.Where(disk => disk.LastLatency is not null))
            {
                var seen = history.GetValueOrDefault(disk.Volume, (0, []));
                if (disk.Extends > seen.Extends)
                {
                    if (seen.Milliseconds.Count == LatenciesKept)
                    {
                        seen.Milliseconds.RemoveAt(0);
                    }
                    seen.Milliseconds.Add(disk.LastLatency!.Value.TotalMilliseconds);
                    history[disk.Volume] = (disk.Extends, seen.Milliseconds);
                }
            }
        }
    }
}
