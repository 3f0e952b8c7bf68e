using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Takes a snapshot and pulls it into the new top volume, which receives only the clusters in use.</summary>
sealed class DiskCompaction(WorkflowContext context, NodeClient node)
{
    const string Snapshot = SnapshotLabel.Compaction;

    readonly DiskRunner runner = new(context, node);

    public async Task<VolumeReply> RunAsync(CompactDiskRequest asked)
    {
        var top = await node.AskAsync(new GetVolumeRequest(asked.Disk));
        if (top.Format != "cow")
        {
            throw Refusal.Unsupported($"volume {top.Volume} is {top.Format}; only thin (cow) volumes can be compacted.");
        }
        var chain = await node.AskAsync(new ListSnapshotsRequest(top.Volume, WithInternal: true));
        if (asked.DropInternalSnapshots != true)
        {
            RefuseInternalSnapshots(chain);
        }
        // The pull checks this too, but only after the snapshot has been taken.
        await new StoppedGuestCheck(context, node.Address).BeforeChangeAsync(top.Volume);
        await ReduceSnapshotsAsync(chain);
        context.Progress.Step = (0, 0);
        (top, var left) = await ResumeAsync(top, chain, asked.DropInternalSnapshots);
        context.Progress.Change(details => details with { BeforeBytes = top.AllocatedBytes + (left?.AllocatedBytes ?? 0) });
        var above = top;
        if (left is null)
        {
            above = RunningGuest.ResultOf(await runner.RunAsync(new SnapshotDiskRequest(Snapshot, "off") { Disk = top.Volume }));
            await TemporarySnapshot.LabelAsync(node, top);
        }
        context.Progress.Step = (0, 1);
        try
        {
            var live = new GuestWork.Merge(Snapshot, Pull: true, asked.BytesPerSecond, null, asked.DropInternalSnapshots);
            var pull = new VolumeChange.Pull(Snapshot, asked.DropInternalSnapshots);
            return RunningGuest.ResultOf(await runner.ChangeAsync(above.Volume, null, live, () => pull));
        }
        catch (Exception stopped) when (stopped is WorkCancelledException or Refusal { Code: RefusalCode.NoSpace })
        {
            var message = $"{stopped.Message} The disk is intact. Continue with 'spm volume compact {Shell.Name(above.Volume)}', "
                + $"or release the partial copy with 'spm snapshot delete {Shell.Names(above.Volume, Snapshot)}'.";
            throw stopped is Refusal ? Refusal.NoSpace(message) : new WorkCancelledException(message);
        }
    }

    /// <summary>R63: the pull checks this too, but only after the snapshot has been taken.</summary>
    static void RefuseInternalSnapshots(SnapshotsReply chain)
    {
        var interrupted = chain.Snapshots is [{ Name: Snapshot } left, ..] ? left.Volume : null;
        var lost = (chain.Internal ?? []).Where(layer => layer.Volume == chain.Volume || layer.Volume == interrupted);
        InternalSnapshots.RefuseLoss(lost, $"disk '{chain.Alias ?? chain.Volume}' was not compacted");
    }

    /// <returns>The disk's top, and the snapshot of an interrupted run if the compaction can continue with it.</returns>
    async Task<(VolumeReply Top, VolumeReply? Left)> ResumeAsync(VolumeReply top, SnapshotsReply chain, bool? dropsInternalSnapshots)
    {
        var disk = await DiskCatalog.SummaryAsync(node, top.Volume);
        if (disk.Snapshots.FirstOrDefault(one => DiskSummary.SnapshotName(one) == Snapshot) is not { } left)
        {
            return (top, null);
        }
        if (!new TemporarySnapshot(Snapshot).Is(left))
        {
            throw Refusal.Conflict($"disk '{disk.Name}' has a snapshot '{Snapshot}' that is not marked as temporary, and a compaction "
                + $"needs that name. If you do not need it, run 'spm snapshot delete {Shell.Word(top.Volume)} "
                + $"{Shell.Word(Snapshot)}' first.");
        }
        var isNewest = left.Volume == top.Parent;
        if (isNewest && chain.Internal?.Any(layer => layer.Volume == top.Volume) != true)
        {
            return (top, left);
        }
        // Pulling it would not compact the layer that the guest writes to, or would corrupt that layer's internal snapshots.
        var deletion = new DeleteSnapshotRequest(Snapshot, DropInternalSnapshots: dropsInternalSnapshots) { Disk = top.Volume };
        var merged = await runner.RunAsync(deletion);
        return (isNewest ? RunningGuest.ResultOf(merged) : top, null);
    }

    /// <summary>R51: frees the unused space of the disk's snapshots. It runs first, because the copy may need that space.</summary>
    async Task ReduceSnapshotsAsync(SnapshotsReply chain)
    {
        if (chain.Snapshots is [] || await node.AskAsync(new GetDomainRequest()) is not { Kind: "block" } domain)
        {
            return;
        }
        var freedBytes = 0L;
        var lasting = chain.Snapshots.Where(one => one is { State: "ready", Name: not Snapshot });
        foreach (var snapshot in lasting.Where(one => one.AllocatedBytes > domain.ExtentSizeBytes))
        {
            try
            {
                if ((await node.AskAsync(new GetVolumeRequest(snapshot.Volume))).Format == "cow")
                {
                    var reduced = await node.AskAsync(new VolumeChange.Reduce { Volume = snapshot.Volume });
                    freedBytes += snapshot.AllocatedBytes - reduced.AllocatedBytes;
                }
            }
            catch (Refusal refused)
            {
                context.Note($"snapshot '{snapshot.Name}' keeps its unused space: {refused.Message}");
            }
        }
        if (freedBytes > 0)
        {
            context.Note($"the snapshots have returned {SizeText.Format(freedBytes)} of unused space to the pool.");
        }
    }
}
