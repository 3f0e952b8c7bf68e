using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Live;

/// <summary>The targets of moves from other pools. The other node talks to QEMU; this one serves the volume and writes this pool's verdict.</summary>
sealed class MoveArrivals(LiveHost host)
{
    /// <summary>Without a word from the other node, a target that no program has open is ended by its verdict.</summary>
    static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    readonly SemaphoreSlim alone = new(1);
    readonly ConcurrentDictionary<string, GuestTask> open = [];

    public bool Has(ulong operation) => open.Values.Any(task => task.Operation == operation);

    /// <summary>Also for a mark that a former life left.</summary>
    public GuestTask Adopt(string id, Guid volume) =>
        open.GetOrAdd(id, _ => new GuestTask(new TaskNote(id, "move", "", "", [volume]), host.Notes) { AskedAt = host.Clock.GetTimestamp() });

    public async Task<PeerReply> ReceiveAsync(PeerStep.Receive asked)
    {
        if (!LiveMark.TryParseTask(asked.Task, out var id, out _) || id != host.Id)
        {
            throw Refusal.Invalid("'task' is not a task id of this host.");
        }
        await host.AwaitCalmAsync([]);
        await host.RefuseOlderHostsAsync();
        await host.AskSpmAsync(Adopt(asked.Task, asked.Volume.Volume), asked.Volume);
        Adopt(asked.Task, asked.Volume.Volume).AskedAt = host.Clock.GetTimestamp();
        var layer = await host.Volumes.OpenAsync(asked.Volume.Volume);
        return new PeerReply(layer.Path, layer.IsDevice, layer.IsFile);
    }

    public Task KeepAsync(string id) => AloneAsync(() => open.TryGetValue(id, out var task) && !task.IsCancelled && host.Find(task.Note.Disks[0]) is not null
        ? host.DecideAsync(task, true) : throw Refusal.Conflict("the target of the move is no longer active."));

    public async Task ConcludeAsync(string id, bool hasMoved)
    {
        if (open.TryGetValue(id, out var task))
        {
            await EndAsync(task, hasMoved);
        }
    }

    /// <summary>Every second or so.</summary>
    public async Task TendAsync()
    {
        foreach (var task in open.Values.Where(task => task.IsFinished || host.Clock.GetElapsedTime(task.AskedAt) > Patience))
        {
            if (task.IsFinished || !await host.Volumes.IsOpenAsync(task.Note.Disks[0]))
            {
                await EndAsync(task, mayStay: true);
            }
            task.AskedAt = host.Clock.GetTimestamp();
        }
    }

    async Task EndAsync(GuestTask task, bool mayStay)
    {
        await AloneAsync(async () =>
        {
            // Without the mark it is somebody's disk.
            if ((await host.Volumes.ReadAsync()).Any(volume => volume.Mark?.Task == task.Id) && !(mayStay && await host.IsDecidedAsync(task)))
            {
                task.Cancel();
                await host.DecideAsync(task, false);
                await host.Volumes.CloseAsync(task.Note.Disks[0]);
            }
            task.Finish();
        });
        await host.AskSpmAsync(task, new LiveStep.End(LiveEnding.Settled));
        await AloneAsync(() => open.TryRemove(task.Id, out _) ? host.DecideAsync(task, false) : Task.CompletedTask);
        foreach (var (_, watch) in host.Guests.Watches())
        {
            watch.LookNow();
        }
    }

    async Task AloneAsync(Func<Task> step)
    {
        await alone.WaitAsync();
        try
        {
            await step();
        }
        finally
        {
            alone.Release();
        }
    }
}
