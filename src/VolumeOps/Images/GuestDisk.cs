namespace OvirtSpm.VolumeOps.Images;

/// <summary>Whether a guest may be given a volume.</summary>
static class GuestDisk
{
    /// <param name="all">The pool's volumes, with it.</param>
    /// <exception cref="Refusal">It may not.</exception>
    public static VolumeInfo Usable(VolumeInfo volume, bool readOnly, IEnumerable<VolumeInfo> all)
    {
        if (!volume.IsUsable)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (volume.Slot is { Format: VolumeFormat.Raw } && volume.Has(VolumeProblemKind.SizeMismatch))
        {
            // Its guest would read zeros where its data were. No step of ours leaves that behind: the volume grows first.
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (!readOnly && volume.Slot!.Role == VolumeRole.Shared)
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} is a read-only template. Create a disk from it with 'spm volume create --parent {volume.Name}'.");
        }
        // Its children read through it: what is written to it now would appear in each of them.
        return !readOnly && ImageChain.ChildrenOf(volume.Uuid, all) is [var child, ..]
            ? throw Refusal.Conflict($"volume {volume.Name} is the parent of {child.Name}, which would see every write; activate {child.Name} instead.")
            : volume;
    }

    /// <inheritdoc cref="Chain(VolumeInfo, Func{Guid, VolumeInfo})"/>
    public static IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume, IEnumerable<VolumeInfo> all) =>
        Chain(volume, uuid => all.FirstOrDefault(other => other.Uuid == uuid));

    /// <summary>It and all below it, it first.</summary>
    /// <exception cref="Refusal">Something is wrong with one of them.</exception>
    public static IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        if (volume.WhyNotAlone is { } why)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {why}.");
        }
        return ImageChain.Of(volume, find) switch
        {
            ImageChain.Whole whole => [.. whole.Volumes.Select(layer => LiveMarks.Unmarked(layer, "cannot be used"))],
            ImageChain.Broken broken => throw Refusal.Conflict($"volume {volume.Name} cannot be used: {broken.Text}."),
            _ => throw new InvalidOperationException("a closed set of chains"),
        };
    }
}
