namespace OvirtSpm.VolumeOps.Images;

/// <summary>Validates that a volume and its backing chain can be given to a guest.</summary>
static class GuestDisk
{
    /// <param name="all">All volumes of the pool, including this one.</param>
    /// <exception cref="Refusal">The volume cannot be used with this access mode.</exception>
    public static VolumeInfo Usable(VolumeInfo volume, bool readOnly, IEnumerable<VolumeInfo> all)
    {
        if (!GuestVolumeRules.Disk(volume).IsUsable || !readOnly && volume.Has(VolumeProblemKind.MergeLeftover))
        {
            // The SPM makes a volume unusable while it concludes a live operation, and callers wait for that only if the mark is named.
            LiveMarks.Unmarked(volume, "cannot be used");
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (volume.Slot is { Format: VolumeFormat.Raw } && volume.Has(VolumeProblemKind.SizeMismatch))
        {
            // The guest would read zeros in place of its data. An interrupted resize cannot cause this, because it extends the volume
            // first.
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (!readOnly && volume.Slot!.Role == VolumeRole.Shared)
        {
            throw Refusal.Conflict($"volume {volume.Name} is a read-only template. Create a disk from it with "
                + $"'spm disk create NAME --template {volume.Name}'.");
        }
        if (readOnly)
        {
            return volume;
        }
        var children = ImageChain.ChildrenOf(volume.Uuid, all);
        // In a directory, the layer that a merge deletes loses its metadata file, and so its mark, a moment before its data file.
        if (!volume.Slot!.IsSnapshot() && children is [{ Slot: null } remains])
        {
            throw Refusal.Conflict($"volume {volume.Name} may be the parent of {remains.Name}, which has no valid metadata. If that one is "
                + "being deleted, try again. Otherwise, 'spm domain check' shows what is wrong.").Because(LiveMarks.Busy);
        }
        // A parent must stay read-only, because writes to it would show through in all its children.
        return children is [var child, ..]
            ? throw Refusal.Conflict($"volume {volume.Name} is the parent of {child.Name}, which would see every write; activate {child.Name} instead.")
            : volume;
    }

    /// <inheritdoc cref="Chain(VolumeInfo, Func{Guid, VolumeInfo})"/>
    public static IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume, IEnumerable<VolumeInfo> all) =>
        Chain(volume, uuid => all.FirstOrDefault(other => other.Uuid == uuid));

    /// <summary>Returns the volume's backing chain, starting with the volume itself.</summary>
    /// <exception cref="Refusal">The chain is broken or half merged, or one of its volumes is part of a live operation.</exception>
    public static IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        if (volume.WhyNotAlone is { } why)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be used: {why}.");
        }
        return ImageChain.Of(volume, find) switch
        {
            ImageChain.Whole whole =>
                [.. whole.Volumes.Select(layer => LiveMarks.Unmarked(GuestVolumeRules.Disk(layer), "cannot be used"))],
            ImageChain.Broken broken => throw Refusal.Conflict($"volume {volume.Name} cannot be used: {broken.Text}."),
            _ => throw new InvalidOperationException("a closed set of chains"),
        };
    }
}
