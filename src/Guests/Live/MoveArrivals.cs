using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// The target side of live moves from other pools. The source node controls QEMU; this node serves the volume and records this pool's
/// commit decision.
/// </summary>
sealed class MoveArrivals(LiveHost host)
{
    /// <summary>
    /// If the source node has not concluded the move after this time and no program has the target open, the commit decision determines the
    /// outcome.
    /// </summary>
    static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    readonly SemaphoreSlim mutex = new(1);
    readonly ConcurrentDictionary<string, GuestTask> open = [];

    public bool Has(ulong operation) => open.Values.Any(task => task.Operation == operation);

    public bool Has(string task) => open.ContainsKey(task);

    /// <summary>Returns the task for an arrival, creating it if necessary, as for a mark found after a restart.</summary>
    public GuestTask Adopt(string id, Guid volume) =>
        open.GetOrAdd(
            id, _ => new GuestTask(new TaskNote(id, "move", "", "", [volume]), host.Notes, host.Clock)
            {
                PolledAt = host.Clock.GetTimestamp(),
            });

    public async Task<PeerReply> ReceiveAsync(PeerStep.Receive asked)
    {
        if (!LiveMark.TryParseTask(asked.Task, out var id, out _) || id != host.Id)
        {
            throw Refusal.Invalid("'task' is not a task id of this host.");
        }
        await host.AwaitSwitchableAsync([]);
        await host.AskSpmAsync(Adopt(asked.Task, asked.Volume.Volume), asked.Volume);
        Adopt(asked.Task, asked.Volume.Volume).PolledAt = host.Clock.GetTimestamp();
        var all = await host.Volumes.ReadAsync();
        var chain = SnapshotList.ChainOf(VolumeLookup.Find($"{asked.Volume.Volume}", all), all);
        await SerializedAsync(() => OpenAsync(chain, asked.IsManaged ? DataRoute.Managed : DataRoute.Default));
        var layers = chain.Select(host.Volumes.Present).Select(layer => asked.IsManaged ? host.Links.Expose(layer) : layer)
            .Select(layer => new PeerLayer(layer.Path, layer.IsDevice, layer.IsFile)).ToList();
        return new PeerReply(layers[0].Path, layers[0].IsDevice, layers[0].IsFile, Below: layers[1..]);
    }

    public Task KeepAsync(string id) =>
        SerializedAsync(() => open.TryGetValue(id, out var task) && !task.IsCancelled && host.Find(task.Note.Disks[0]) is not null
        ? host.DecideAsync(task, true) : throw Refusal.Conflict("the target of the move is no longer active."));

    public async Task ConcludeAsync(string id, bool hasMoved)
    {
        if (open.TryGetValue(id, out var task))
        {
            await EndAsync(task, hasMoved);
        }
    }

    /// <summary>Concludes finished and abandoned arrivals. Called about once a second.</summary>
    public async Task TendAsync()
    {
        foreach (var task in open.Values.Where(task => task.IsFinished || host.Clock.GetElapsedTime(task.PolledAt) > IdleTimeout))
        {
            if (task.IsFinished || !await host.Volumes.IsOpenAsync(task.Note.Disks[0]))
            {
                await EndAsync(task, mayStay: true);
            }
            task.PolledAt = host.Clock.GetTimestamp();
        }
    }

    /// <summary>The top is opened first and closed last: while it is active, the SPM leaves the move to this host.</summary>
    async Task OpenAsync(IReadOnlyList<VolumeInfo> chain, DataRoute route)
    {
        await host.Volumes.OpenAsync(chain[0].Uuid, route);
        if (chain is [_, var parent, ..] && !(await host.Volumes.DisksAsync()).Contains(parent.Uuid))
        {
            await host.Volumes.AttachAsync(parent.Uuid, readOnly: true, incoming: false, route);
            await host.Volumes.SetUseAsync(parent.Uuid, LayerUse.Below);
        }
    }

    async Task CloseAsync(IReadOnlyList<VolumeInfo> chain)
    {
        foreach (var (upper, lower) in chain.Zip(chain.Skip(1)))
        {
            // A template stays active if other disks still need it.
            await host.Volumes.CloseAsync(lower.Uuid, lower.Slot?.Role == VolumeRole.Shared ? upper.Uuid : null);
        }
        await host.Volumes.CloseAsync(chain[0].Uuid);
    }

    async Task EndAsync(GuestTask task, bool mayStay)
    {
        await SerializedAsync(async () =>
        {
            var all = await host.Volumes.ReadAsync();
            // Roll back only a marked volume: without the mark, it is an ordinary disk that may be in use.
            if (all.FirstOrDefault(volume => volume.Mark is { Kind: LiveKind.Arrival } mark && mark.Task == task.Id) is { } top
                && !(mayStay && await host.IsDecidedAsync(task)))
            {
                task.Cancel();
                await host.DecideAsync(task, false);
                await CloseAsync(SnapshotList.ChainOf(top, all));
            }
            task.Finish();
        });
        await host.AskSpmAsync(task, new LiveStep.End(LiveEnding.Settled));
        await SerializedAsync(() => open.TryRemove(task.Id, out _) ? host.DecideAsync(task, false) : Task.CompletedTask);
        foreach (var (_, watch) in host.Guests.Watches())
        {
            watch.PollNow();
        }
    }

    async Task SerializedAsync(Func<Task> step)
    {
        using var turn = await mutex.EnterAsync();
        await step();
    }
}
