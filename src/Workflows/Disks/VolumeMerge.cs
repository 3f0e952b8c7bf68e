using OvirtSpm.Api.Http;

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
        while (true)
        {
            var live = new GuestWork.Merge(null, pull, bytesPerSecond, change.ExpectedGeneration);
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
}
