namespace OvirtSpm.Workflows.Disks;

/// <summary>Copies a disk or one of its snapshots. A guest writes to a temporary snapshot meanwhile.</summary>
sealed class DiskClone(WorkflowContext context, IStoragePool pool)
{
    static readonly TemporarySnapshot Snapshot = new(SnapshotLabel.Clone);

    public async Task<VolumeReply> RunAsync(CloneDiskRequest asked)
    {
        var disk = await DiskCatalog.SummaryAsync(pool, asked.Disk);
        var request = await new DiskSteps(context, pool).NewDiskAsync(asked.Name, asked.Request ?? DiskSteps.NewId());
        Task<VolumeReply> CopyAsync(VolumeReply source) =>
            pool.AskAsync(request with { Source = source.Volume, Format = source.Format }, context.Progress, context.Stop);
        VolumeReply? Find(string name) => disk.Snapshots.FirstOrDefault(one => DiskSummary.SnapshotName(one) == name || one.Volume == name);

        if (asked.Snapshot?.Trim() is { } wanted)
        {
            // The content that a restore has replaced is named like a snapshot, but is not in the chain.
            return await CopyAsync(Find(wanted)
                ?? (await pool.AskAsync(new ListVolumesRequest())).FirstOrDefault(one => one.Alias == $"{disk.Name}@{wanted}")
                ?? throw Refusal.NotFound($"disk '{disk.Name}' has no snapshot '{wanted}'. See "
                    + $"'spm snapshot list {Shell.Word(disk.Name)}'."));
        }
        var top = disk.Top;
        if (disk.Snapshots.FirstOrDefault(Snapshot.Is) is { } left)
        {
            // An interrupted clone has left it, so its content is outdated.
            var merged = await MergeAsync(top.Volume, DiskSummary.SnapshotName(left));
            top = disk.Snapshots[0] == left ? merged : top;
        }
        if (pool is not NodeClient node || LocalDomain.Is((await node.StatusAsync()).Kind)
            || (await node.AskAsync(new ListSnapshotsRequest(top.Volume))).Host is null)
        {
            return await CopyAsync(top);
        }
        var quiet = new DiskRunner(context with { Progress = new() }, pool);
        var snapshot = Snapshot.FreeNameIn(disk);
        var above = (await quiet.RunAsync(new SnapshotDiskRequest(snapshot) { Disk = top.Volume })).Result?.Volume ?? disk.Name;
        try
        {
            await TemporarySnapshot.LabelAsync(pool, top);
            return await CopyAsync(top);
        }
        finally
        {
            await TryMergeAsync(above, top.Alias ?? above, snapshot);
        }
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
        catch (Exception failed) when (failed is Refusal or WorkCancelledException)
        {
            context.Warn($"a temporary snapshot remains: {failed.Message} Delete it with "
                + $"'spm snapshot delete {Shell.Word(name)} {Shell.Word(snapshot)}'.");
        }
    }
}
