namespace OvirtSpm.VolumeOps.Images;

/// <summary>Collapses a chain into its base by successive merges, from the bottom up.</summary>
/// <remarks>
/// Each merge is a recoverable operation that leaves a valid, shorter chain, so after a crash a retry performs the remaining merges. The
/// request id is recorded only with the last merge, which completes the request.
/// </remarks>
sealed class ImageCollapse(ImageWork work, ImageMerge merge, InternalSnapshots snapshots)
{
    public async Task<VolumeInfo> CollapseAsync(VolumeInfo volume, RequestId? id, int? generation, IProgress<double> progress, CancellationToken stop)
    {
        ImageWork.Expect(volume, generation);
        var whole = work.Chain(volume);
        Check(volume, whole);
        await snapshots.RefuseRemovalAsync(whole.SkipLast(1), "the chain was not collapsed");
        while (work.Chain(work.Find(volume.Name)) is { Count: > 1 } chain)
        {
            var isLast = chain.Count == 2;
            var below = await merge.MergeAsync(chain[^2], isLast ? id : null, isLast ? generation : null, snapshots,
                new StepProgress(progress, whole.Count - chain.Count, whole.Count - 1), stop);
            if (isLast)
            {
                return below;
            }
        }
        return work.Find(volume.Name);
    }

    /// <summary>Validates the whole chain before the first merge, to avoid a partial collapse.</summary>
    void Check(VolumeInfo volume, IReadOnlyList<VolumeInfo> chain)
    {
        foreach (var one in chain)
        {
            ImageWork.Usable(one, "cannot be collapsed");
            if (one.Slot!.Role == VolumeRole.Shared && chain.Count > 1)
            {
                throw Refusal.Conflict(
                    $"the chain of volume {volume.Name} cannot be collapsed: it contains the template {one.Name}, which must not change. " +
                    $"Create an independent copy with 'spm volume create --from {volume.Name}'.");
            }
            if (one.Uuid != volume.Uuid && work.ChildrenOf(one) is { Count: > 1 } children)
            {
                throw Refusal.Conflict(
                    $"the chain of volume {volume.Name} cannot be collapsed: its volume {one.Name} has {children.Count} children, and " +
                    $"the others would see the change. Create an independent copy with 'spm volume create --from {volume.Name}'.");
            }
        }
    }

    /// <summary>Scales the progress of one merge to its share of the collapse.</summary>
    sealed class StepProgress(IProgress<double> whole, int done, int merges) : IProgress<double>
    {
        public void Report(double value) => whole.Report((done + value) / merges);
    }
}
