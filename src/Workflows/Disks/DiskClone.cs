using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Copies a disk or one of its snapshots. A guest writes to a temporary snapshot meanwhile.</summary>
sealed class DiskClone(WorkflowContext context, IStoragePool pool)
{
    static readonly TemporarySnapshot Snapshot = new(SnapshotLabel.Clone);

    public async Task<VolumeReply> RunAsync(CloneDiskRequest asked)
    {
        var disk = await DiskCatalog.SummaryAsync(pool, asked.Disk);
        var wanted = asked.Snapshot?.Trim();
        // This precedes the check of the name, which fails if an interrupted clone has completed its copy.
        var top = wanted is null ? await RemoveLeftoverAsync(disk) : disk.Top;
        var request = await new DiskSteps(context, pool).NewDiskAsync(asked.Name, asked.Request ?? DiskSteps.NewId());
        if (wanted is not null)
        {
            return await CopyAsync(request, await FindSnapshotAsync(disk, wanted));
        }
        if (!await IsWrittenAsync(top))
        {
            return await CopyAsync(request, top);
        }
        var quiet = new DiskRunner(context with { Progress = new() }, pool);
        var snapshot = Snapshot.FreeNameIn(disk);
        var above = (await quiet.RunAsync(new SnapshotDiskRequest(snapshot) { Disk = top.Volume })).Result?.Volume ?? disk.Name;
        try
        {
            await TemporarySnapshot.LabelAsync(pool, top);
            return await CopyAsync(request, top);
        }
        finally
        {
            await TryMergeAsync(above, top.Alias ?? above, snapshot);
        }
    }

    Task<VolumeReply> CopyAsync(CreateVolumeRequest request, VolumeReply source)
    {
        context.OnStep(request.Request!);
        return pool.AskAsync(request with { Source = source.Volume, Format = source.Format }, context.Progress, context.Stop);
    }

    async Task<bool> IsWrittenAsync(VolumeReply top) => pool is NodeClient node && !LocalDomain.Is((await node.StatusAsync()).Kind)
        && (await node.AskAsync(new ListSnapshotsRequest(top.Volume))).Host is not null;

    /// <remarks>The content that a restore has replaced is named like a snapshot, but is not in the chain.</remarks>
    async Task<VolumeReply> FindSnapshotAsync(DiskSummary disk, string wanted) =>
        disk.Snapshots.FirstOrDefault(one => DiskSummary.SnapshotName(one) == wanted || one.Volume == wanted)
        ?? (await pool.AskAsync(new ListVolumesRequest())).FirstOrDefault(one => one.Alias == $"{disk.Name}@{wanted}")
        ?? throw Refusal.NotFound($"disk '{disk.Name}' has no snapshot '{wanted}'. See 'spm snapshot list {Shell.Name(disk.Name)}'.");

    /// <summary>Merges the snapshot of an interrupted clone, whose content is outdated.</summary>
    /// <returns>The disk's top afterwards.</returns>
    async Task<VolumeReply> RemoveLeftoverAsync(DiskSummary disk)
    {
        Snapshot.NoteUnlabeled(context, disk.Name, disk.Snapshots);
        if (disk.Snapshots.FirstOrDefault(Snapshot.Is) is not { } left)
        {
            return disk.Top;
        }
        var merged = await MergeAsync(disk.Top.Volume, DiskSummary.SnapshotName(left));
        return disk.Snapshots[0] == left ? merged : disk.Top;
    }

    /// <remarks>The merge also runs after a cancellation.</remarks>
    async Task<VolumeReply> MergeAsync(string top, string snapshot)
    {
        var runner = new DiskRunner(context with { Progress = new(), Stop = CancellationToken.None }, pool);
        return RunningGuest.ResultOf(await runner.RunAsync(new DeleteSnapshotRequest(snapshot) { Disk = top }));
    }

    async Task TryMergeAsync(string top, string name, string snapshot)
    {
        try
        {
            await MergeAsync(top, snapshot);
        }
        catch (Refusal refused) when (refused.Reason == InternalSnapshots.Reason)
        {
            context.Warn($"the temporary snapshot '{snapshot}' remains, because {refused.Message}");
        }
        catch (Exception failed) when (failed is Refusal or WorkCancelledException)
        {
            context.Warn($"a temporary snapshot remains: {failed.Message} Delete it with "
                + $"'spm snapshot delete {Shell.Names(name, snapshot)}'.");
        }
    }
}
