namespace OvirtSpm.VolumeOps.Images;

/// <summary>Writes a whole chain into its base: one merge after the other, from below.</summary>
/// <remarks>
/// Each merge is whole by itself, and between two of them the chain is one that is shorter: a crash costs the rest, which asking again does.
/// The request's id goes with the last one, which is the volume itself: only then is it done.
/// </remarks>
sealed class ImageCollapse(ImageWork work, ImageMerge merge)
{
    public async Task<VolumeInfo> CollapseAsync(VolumeInfo volume, RequestId? id, int? generation, IProgress<double> progress, CancellationToken stop)
    {
        ImageWork.Expect(volume, generation);
        var whole = work.Chain(volume);
        Check(volume, whole);
        while (work.Chain(work.Find(volume.Name)) is { Count: > 1 } chain)
        {
            var isLast = chain.Count == 2;
            var below = await merge.MergeAsync(chain[^2], isLast ? id : null, isLast ? generation : null, new OneOf(progress, whole.Count - chain.Count, whole.Count - 1), stop);
            if (isLast)
            {
                return below;
            }
        }
        return work.Find(volume.Name);
    }

    /// <summary>All of it before the first byte: half a collapse is nobody's wish.</summary>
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

    /// <summary>One merge's share of the whole.</summary>
    sealed class OneOf(IProgress<double> whole, int done, int merges) : IProgress<double>
    {
        public void Report(double value) => whole.Report((done + value) / merges);
    }
}
