using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Dispatches offline changes to volumes: resizes, reductions, merges and metadata updates.</summary>
sealed class ImageChanges(ImageWork work, IVolumeImager imager, GrowthPolicy policy)
{
    /// <summary>The recovery rules for the changes that take several steps.</summary>
    public IEnumerable<IRecoveryRule> Rules => [new MergeRule(work, Merge), new ResizeRule(work, Resize)];

    /// <summary>The journal's operation kind for a change; null if it is not journaled as an operation.</summary>
    public static OperationKind? KindOf(VolumeChange change) => change switch
    {
        VolumeChange.Merge or VolumeChange.Collapse or VolumeChange.DeleteSnapshot => OperationKind.Merge,
        VolumeChange.Resize => OperationKind.Resize,
        _ => null,
    };

    /// <returns>The volume as it is afterwards; after a merge the parent.</returns>
    public Task<VolumeInfo> ChangeAsync(VolumeChange change, RequestId? id, CancellationToken stop, IProgress<double>? progress = null)
    {
        var (volume, reporter) = (work.Find(change.Volume), progress ?? new Progress<double>());
        return change switch
        {
            VolumeChange.Reduce => new ImageReduction(work, imager.Content, policy).ReduceAsync(volume, change.ExpectedGeneration, stop),
            VolumeChange.Resize to => Resize().ResizeAsync(volume, to.VirtualSizeBytes, id, change.ExpectedGeneration, stop),
            VolumeChange.MakeTemplate => new ImageLabels(work).MakeTemplateAsync(volume, change.ExpectedGeneration),
            VolumeChange.Rename to => new ImageLabels(work).RenameAsync(volume, to.Alias, change.ExpectedGeneration),
            VolumeChange.Merge asked =>
                Merge().MergeAsync(volume, id, change.ExpectedGeneration, Snapshots(asked.DropInternalSnapshots), reporter, stop),
            VolumeChange.DeleteSnapshot asked =>
                DeleteSnapshotAsync(ImageWork.Expect(volume, change.ExpectedGeneration), asked, id, reporter, stop),
            VolumeChange.Collapse asked => new ImageCollapse(work, Merge(), Snapshots(asked.DropInternalSnapshots))
                .CollapseAsync(volume, id, change.ExpectedGeneration, reporter, stop),
            VolumeChange.Set { Resets: not null } => throw Refusal.Unsupported(
                "only volumes on local storage can be reset on each activation. " +
                "In this domain, create a new disk with 'spm disk create NAME --template TEMPLATE'."),
            VolumeChange.Protect to => DiskProtection.SetAsync(work, volume, to),
            VolumeChange.Set to => new ImageFacts(work).SetAsync(volume, to),
            _ => throw new InvalidOperationException("a closed set of changes"),
        };
    }

    /// <summary>Restores the leaf role of internal volumes without children, such as those whose only child was rolled back.</summary>
    public async Task TidyRolesAsync()
    {
        foreach (var volume in work.Volumes.Where(volume => volume.Slot is { Role: VolumeRole.Internal }
            && !volume.Has(VolumeProblemKind.MergeLeftover) && work.ChildrenOf(volume).Count == 0))
        {
            try
            {
                using var locked = work.Locks.Take([volume.Uuid]);
                await new ImageLabels(work).ChildLeftAsync(volume.Uuid);
            }
            catch (Refusal)
            {
                // Another operation has locked the volume, and may be giving it a child.
            }
        }
    }

    async Task<VolumeInfo> DeleteSnapshotAsync(
        VolumeInfo disk, VolumeChange.DeleteSnapshot asked, RequestId? id, IProgress<double> progress, CancellationToken stop)
    {
        var (upper, lower) = SnapshotList.Find(work.Chain(disk), asked.Snapshot);
        ImageMerge.Check(work, upper);
        var snapshots = Snapshots(asked.DropInternalSnapshots) with
        {
            Command = InternalSnapshots.DeletionCommand(disk, asked.Snapshot, pulls: false),
        };
        if (!lower.Slot!.IsSnapshot())
        {
            await snapshots.RefuseCommitAsync(upper);
            // Label the lower volume as a snapshot, so that the merged volume takes the disk's name.
            using var locked = work.Locks.Take([lower.Uuid]);
            await work.WriteSlotAsync(lower, slot => slot.AsSnapshot(upper.Slot!.CreatedUnixSeconds));
        }
        return await Merge().MergeAsync(upper, id, null, snapshots, progress, stop);
    }

    InternalSnapshots Snapshots(bool? isDropConfirmed) => InternalSnapshots.Of(work, imager, isDropConfirmed);

    ImageResize Resize() => new(work, imager.Content);

    ImageMerge Merge() => new(work, imager.Content, policy);
}
