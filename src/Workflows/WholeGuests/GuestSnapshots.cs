using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>H33: takes and deletes the snapshots of a registered guest.</summary>
/// <remarks>The entry in the record is written first and deleted last, so that a repetition knows which snapshots are its own.</remarks>
sealed class GuestSnapshots(WorkflowContext context, WholeGuest guest)
{
    /// <summary>Drops the entries whose snapshot has gone from every disk, as by a deletion for each disk or a restore in place.</summary>
    /// <returns>The guest as it is afterwards.</returns>
    public async Task<WholeGuest> DropLostAsync()
    {
        if (guest.Record.Snapshots is [] || await PoolDisks.ReadAsync(context) is not { IsComplete: true } pool)
        {
            return guest;
        }
        var record = guest.Record;
        foreach (var entry in (await GuestSnapshotList.ReadAsync(context, guest, pool.Find)).Lost())
        {
            record = (await guest.StepAsync(new RecordStep.DropSnapshot(entry.Name, entry.Disks))).Record;
        }
        return new(context, record, guest.Attempt);
    }

    /// <returns>The new top of the first disk.</returns>
    public async Task<VolumeReply?> TakeAsync(string name, string quiesce)
    {
        // H37: only the host of a running guest has its present firmware state.
        if (guest.IsRunning && guest.Reply.Host != guest.Own.Host)
        {
            throw Refusal.Unavailable($"no snapshot was taken, because guest '{guest.Name}' runs on '{guest.Reply.Host}', whose node does "
                + "not answer, or it has just moved there. Repeat the command once 'spm health' has no problem with that host.");
        }
        if (guest.Record.Snapshots.FirstOrDefault(entry => entry.Name == name) is { } earlier)
        {
            var interrupted = new SpreadSnapshot(context, name, earlier.Steps);
            await interrupted.RemoveAsync(earlier.Disks is null ? guest.Reply.Disks : throw Refusal.Conflict(
                $"guest '{guest.Name}' already has a snapshot '{name}'. Choose another name, or delete that snapshot."));
        }
        var disks = await ReadDisksAsync();
        var steps = guest.Attempt is null ? null : disks.ConvertAll(_ => context.NewId());
        var snapshot = new SpreadSnapshot(context, name, steps);
        snapshot.RefuseTakenName(disks);
        if (guest.Reply.State == DefinitionReply.Saved)
        {
            context.Warn($"guest '{guest.Name}' is saved, and the snapshot lacks its memory, so a revert is like a power cut");
        }
        await guest.StepAsync(new RecordStep.PutSnapshot(name, Steps: steps));
        try
        {
            var done = await snapshot.TakeAsync(disks, quiesce);
            await CompleteAsync(name);
            context.Progress.Change(details => details with { Instant = done.Guest });
            return done.Result;
        }
        catch (Exception failed) when (failed is Refusal or OperationCanceledException)
        {
            if (await snapshot.TryRemoveAsync(disks))
            {
                await guest.StepAsync(new RecordStep.DropSnapshot(name));
            }
            throw;
        }
    }

    public async Task DeleteAsync(DeleteGuestSnapshotRequest request)
    {
        if (guest.Reply.Unfinished is { } command)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is being reverted, renamed or deleted. If that was interrupted, "
                + $"repeat '{command}'.");
        }
        var list = await GuestSnapshotList.ReadAsync(context, guest, (await PoolDisks.ReadAsync(context)).Find);
        var (name, _, _, disks, hasEntry) = list.Get(request.Snapshot.Trim());
        foreach (var disk in disks.Where(_ => request is { Pull: false, DropInternalSnapshots: not true }))
        {
            await RefuseLossAsync(disk, name);
        }
        foreach (var disk in disks.Where(_ => !guest.IsRunning))
        {
            await new StoppedGuestCheck(context, disk.Domain.Url).BeforeChangeAsync(disk.Top.Volume);
        }
        for (var done = 0; done < disks.Count; done++)
        {
            context.Progress.Step = ((double)done / disks.Count, 1.0 / disks.Count);
            await disks[done].RunAsync(
                context, new DeleteSnapshotRequest(name, request.Pull, request.BytesPerSecond, request.DropInternalSnapshots));
        }
        if (hasEntry)
        {
            await guest.StepAsync(new RecordStep.DropSnapshot(name));
        }
    }

    async Task<List<PlacedDisk>> ReadDisksAsync()
    {
        if (guest.Reply.Outside is { } drive)
        {
            context.WarnOnce($"the snapshot omits {drive}, which is not in the pool");
        }
        var pool = await PoolDisks.ReadAsync(context);
        return guest.Reply.Disks is [] ? throw Refusal.Conflict($"guest '{guest.Name}' has no writable disk in the pool.")
            : [.. guest.Reply.Disks.Select(pool.Get)];
    }

    async Task CompleteAsync(string name)
    {
        Dictionary<string, DateTimeOffset> times = [];
        foreach (var disk in await ReadDisksAsync())
        {
            times[disk.Id] = GuestSnapshotList.LatestTimeOf(await disk.SnapshotsAsync(context));
        }
        // A node that dies before its cleanup must not leave a complete entry for disks from different times.
        RequireUnchanged((await guest.RereadAsync()).Record);
        RequireUnchanged((await guest.StepAsync(new RecordStep.PutSnapshot(name, times))).Record);
    }

    void RequireUnchanged(GuestRecordReply after)
    {
        if (after.Run != guest.Record.Run || !after.Guest.Disks.ToHashSet().SetEquals(guest.Reply.Disks))
        {
            throw Refusal.Conflict($"no snapshot was taken, because guest '{guest.Name}' was started or changed meanwhile. Try again.");
        }
    }

    /// <summary>R63: a refusal at the second disk would leave the snapshot incomplete.</summary>
    async Task RefuseLossAsync(PlacedDisk disk, string name)
    {
        var chain = await disk.SnapshotsAsync(context, withInternal: true);
        var above = chain.Snapshots.TakeWhile(one => one.Name != name).LastOrDefault()?.Volume ?? chain.Volume;
        InternalSnapshots.RefuseLoss((chain.Internal ?? []).Where(layer => layer.Volume == above), "the snapshot was not deleted");
    }
}
