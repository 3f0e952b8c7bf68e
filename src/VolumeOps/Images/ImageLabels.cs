namespace OvirtSpm.VolumeOps.Images;

/// <summary>Changes a volume's role or alias, but not its contents. Each slot is updated with one atomic write.</summary>
sealed class ImageLabels(ImageWork work)
{
    /// <summary>Turns a volume into a template, which is permanently read-only.</summary>
    public async Task<VolumeInfo> MakeTemplateAsync(VolumeInfo volume, int? generation = null)
    {
        var slot = ImageWork.Usable(volume, "cannot become a template").Slot!;
        if (slot.Role == VolumeRole.Shared)
        {
            return volume;
        }
        ImageWork.NotFlat(volume, "cannot become a template");
        if (volume.Parent != Guid.Empty)
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} cannot become a template: it has a parent, {volume.Parent}. " +
                "Merge it, or create an independent copy with 'spm volume create --from'.");
        }
        if (work.ChildrenOf(volume) is [var child, ..])
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} cannot become a template: it is the parent of {child.Name}, a snapshot of the same disk.");
        }
        using var locked = work.Locks.Take([volume.Uuid]);
        // A host that has the volume active for writing would keep changing data that clones assume to be immutable.
        await using var hold = await work.HoldAsync([volume]);
        volume = ImageWork.Usable(ImageWork.Expect(work.Find(volume.Name), generation), "cannot become a template");
        DiskProtection.Check(volume, "cannot become a template");
        await work.TryReduceReadOnlyAsync(volume);
        volume = await work.WriteSlotAsync(volume, now => ImageWork.Raise(now with { Role = VolumeRole.Shared }, generation));
        work.Fenced(volume.Name);
        return volume;
    }

    /// <summary>
    /// Restores the leaf role of a parent whose last child was removed. The parent links are authoritative; the role is for other readers
    /// of the slot.
    /// </summary>
    public async Task ChildLeftAsync(Guid parent)
    {
        if (parent != Guid.Empty && work.Find(parent) is { Slot.Role: VolumeRole.Internal } left && work.ChildrenOf(left).Count == 0 && work.MayWrite())
        {
            await work.WriteSlotAsync(left, slot => slot with { Role = VolumeRole.Leaf });
        }
    }

    public async Task<VolumeInfo> RenameAsync(VolumeInfo volume, string alias, int? generation = null)
    {
        TextRules.CheckAlias(alias, volume.Slot
            ?? throw Refusal.Conflict($"volume {volume.Name} has no valid slot; 'spm domain check --domain PATH' shows why."));
        using var locked = work.Locks.Take([volume.Uuid]);
        var before = ImageWork.Expect(LiveMarks.Unmarked(work.Find(volume.Name), "cannot be renamed"), generation);
        if (!Fits(Renamed(before.Slot!, alias)))
        {
            throw Refusal.Invalid(
                $"volume {volume.Name} cannot be renamed: the alias and the rest of its description are too long together. " +
                "Choose a shorter alias, or replace the whole description with 'spm volume set --description'.");
        }
        await RenameSnapshotsAsync(before, alias);
        volume = await work.WriteSlotAsync(volume, slot => ImageWork.Raise(Renamed(slot, alias), generation));
        work.Fenced(volume.Name);
        return volume;
    }

    /// <summary>Runs before the disk itself is renamed, so that repeating an interrupted command completes it.</summary>
    async Task RenameSnapshotsAsync(VolumeInfo disk, string alias)
    {
        if (disk.Alias is not { } former || disk.Slot!.IsSnapshot() || ImageChain.Of(disk, work.Find) is not ImageChain.Whole chain)
        {
            return;
        }
        foreach (var layer in chain.Volumes.Where(layer => layer is { Mark: null, Slot: { } slot } && slot.IsSnapshot()))
        {
            var name = SnapshotLabel.NameOf(layer);
            if (layer.Alias == $"{former}@{name}" && Fits(Renamed(layer.Slot!, $"{alias}@{name}")))
            {
                using var locked = work.Locks.Take([layer.Uuid]);
                await work.WriteSlotAsync(layer, slot => Renamed(slot, $"{alias}@{name}"));
            }
        }
    }

    static VolumeSlot Renamed(VolumeSlot slot, string alias) => slot with { Description = DiskAlias.Rename(slot.Description, alias) };

    public static bool Fits(VolumeSlot slot) => slot.Longest().Write(new byte[SlotGeometry.TextBytes]) == SlotError.None;
}
