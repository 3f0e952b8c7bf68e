using OvirtSpm.Api.Http;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Merges a volume, or collapses its chain. QEMU does the work if a guest is running, and the SPM otherwise.</summary>
sealed class VolumeMerge(WorkflowContext context, IStoragePool pool)
{
    public static Refusal PullNeedsGuest => Refusal.Conflict(
        "--pull needs the QEMU of a running guest. Omit it; 'spm volume create --from' creates a copy without parents.");

    /// <param name="change">A merge or a collapse.</param>
    public async Task<VolumeReply> RunAsync(VolumeChange change, bool pull, long bytesPerSecond)
    {
        var runner = new DiskRunner(context, pool);
        var drops = change is VolumeChange.Merge { DropInternalSnapshots: true } or VolumeChange.Collapse { DropInternalSnapshots: true };
        if (change is VolumeChange.Collapse && !drops)
        {
            await RefuseLiveCollapseAsync(change.Volume, pull);
        }
        while (true)
        {
            var live = new GuestWork.Merge(null, pull, bytesPerSecond, change.ExpectedGeneration, drops ? true : null);
            var done = await runner.ChangeAsync(change.Volume, change.Request, live, () => pull ? throw PullNeedsGuest : change);
            var merged = RunningGuest.ResultOf(done);
            // The SPM collapses a chain in one task, but a guest's node merges one layer at a time.
            if (change is not VolumeChange.Collapse || merged.Parent is null || TaskId.Parse(done.Task).Owner == TaskOwner.Spm)
            {
                return merged;
            }
            change = change with { Volume = merged.Volume, Request = null, ExpectedGeneration = null };
        }
    }

    /// <summary>R63: a guest's node checks one layer at a time, and would refuse only halfway through the chain.</summary>
    async Task RefuseLiveCollapseAsync(string volume, bool pull)
    {
        SnapshotsReply chain;
        try
        {
            chain = await pool.AskAsync(new ListSnapshotsRequest(volume, WithInternal: true));
        }
        catch (Refusal none) when (none.Code is RefusalCode.NotFound or RefusalCode.Unsupported)
        {
            // Local storage has no chains, and a repeated request may name a volume that it has merged.
            return;
        }
        if (chain is { Host: not null, Internal: { } layers, Snapshots: [.., var lowest] })
        {
            var staying = pull ? chain.Volume : lowest.Volume;
            InternalSnapshots.RefuseLoss(layers.Where(layer => layer.Volume != staying), "the chain was not collapsed");
        }
    }
}
