namespace OvirtSpm.Guests.References;

/// <summary>R52: finds the volume that a reference stands for. A wrong answer would start a guest on another disk.</summary>
static class DiskResolver
{
    public static Resolution Resolve(DiskReference reference, DiskMap disks) => reference switch
    {
        PathReference { RecordedDisk: { } id } path => ByRecordedDisk(path, id, disks),
        PathReference path => ByLayers(path, disks),
        ImageReference { Branch: { } id } => Resolution.Of(disks.FindRecorded(id)),
        ImageReference { Disk: { } id } => ByAddress(id, disks),
        ImageReference image => ByImage(image, disks),
        _ => throw new InvalidOperationException("a closed set of references"),
    };

    /// <summary>Resolves a disk of a saved guest, whose element names the layers that it had at the save.</summary>
    /// <param name="recordedDisk">The id of the disk whose top the named volume was when the guest stopped, if this host knows it.</param>
    /// <param name="savedAt">When version 1.1.0 saved the guest, in Unix time; null if that is unknown.</param>
    public static Resolution ResolveSaved(PathReference reference, Guid? recordedDisk, long? savedAt, DiskMap disks)
    {
        var named = Resolve(reference.WithoutBacking(), disks);
        if (recordedDisk is { } id)
        {
            // The volume may have passed to another disk. A reader can stay on it only if it has become a lower layer.
            var isLowerLayer = named.Volume is { } volume && disks.PartOf(volume) is not (DiskPart.Top or DiskPart.Template);
            return reference.ReadOnly && isLowerLayer ? named : ByRecordedDisk(reference, id, disks);
        }
        // A backing volume may lead to another disk. Only a writable one is then refused for having no recorded content.
        if (named.Volume is not null || reference.ReadOnly)
        {
            return named;
        }
        var found = Resolve(reference, disks);
        if (found.Volume is not { } top || reference.Names(disks.AddressOf(top)))
        {
            return found;
        }
        var unnamed = SnapshotList.ChainOf(top, disks.Volumes).TakeWhile(layer => !reference.Names(layer.Uuid));
        var hadOtherTop = unnamed.Any(layer => layer.Slot?.CreatedUnixSeconds < savedAt);
        return hadOtherTop ? Resolution.Deleted : found with { IsPresumed = true };
    }

    /// <summary>Whether the reference was written for a snapshot that the volume does not hold.</summary>
    /// <param name="address">The UUID in the reference. An image's UUID names a disk, whose alias may contain '@' too.</param>
    public static bool NamesOtherSnapshot(DiskReference reference, Guid? address, VolumeInfo volume)
    {
        if (!reference.ReadOnly || reference.Branch is not null)
        {
            return false;
        }
        if (volume.Slot is not { } slot || address == slot.Image)
        {
            return false;
        }
        if (reference.SnapshotTime is { } time)
        {
            // A branch's own alias may end like a time.
            return time != slot.TakenAt() && reference.LabeledName != volume.Alias;
        }
        // Version 1.1.0 recorded only the name, which may have changed. It proves a merge only if the volume has become a disk.
        var isDisk = slot.Role == VolumeRole.Leaf && !slot.IsSnapshot() && !HasAtSign(volume.Alias);
        return isDisk && HasAtSign(reference.LabeledName);
    }

    static Resolution ByRecordedDisk(PathReference reference, Guid id, DiskMap disks)
    {
        // An NBD reader stays on the parent of a manual overlay, which gets an id of its own if the overlay is pulled.
        // A registered one follows the overlay, as its record does on every other host.
        var staysWithParent = reference.FollowsDisk && !reference.IsOfRegisteredGuest;
        if (staysWithParent && disks.FindVolume(reference.Named) is { } read && BelongsOrBelongedTo(id, read, disks))
        {
            return Resolution.Of(disks.PartOf(read) == DiskPart.Snapshot ? disks.TopOf(read) : read);
        }
        return Resolution.Of(disks.FindRecorded(id, reference.Named));
    }

    static bool BelongsOrBelongedTo(Guid disk, VolumeInfo volume, DiskMap disks) =>
        disks.IdOf(volume) is { } id && (id == disk || SeparatedId.IsOf(id, volume));

    /// <summary>The uppermost layer that still exists decides.</summary>
    static Resolution ByLayers(PathReference reference, DiskMap disks)
    {
        foreach (var (depth, layer) in reference.Layers.Index())
        {
            var volume = layer.IsDisk ? disks.FindAddress(layer.Id) : disks.FindVolume(layer.Id);
            if (volume?.Slot is not { } slot)
            {
                continue;
            }
            if (depth > 0 && !IdentifiesItsDisk(layer, slot, disks))
            {
                continue;
            }
            return reference.ReadOnly ? ForReader(reference, layer, volume, disks) : ForWriter(reference, layer, volume, disks);
        }
        return Resolution.Deleted;
    }

    /// <summary>A backing volume says nothing about the disk if it is a template, or if its image has several disks.</summary>
    static bool IdentifiesItsDisk(LayerName backing, VolumeSlot slot, DiskMap disks)
    {
        if (slot.Role == VolumeRole.Shared)
        {
            return false;
        }
        return backing.IsDisk || disks.TopsIn(slot.Image).Count < 2;
    }

    static Resolution ForWriter(PathReference reference, LayerName layer, VolumeInfo volume, DiskMap disks)
    {
        // Version 1.1.0 put the top's UUID into the path of a disk that had a branch. A snapshot's own path contains '@'.
        var namesFormerTop = disks.PartOf(volume) == DiskPart.Snapshot && !HasAtSign(reference.FileName);
        if (layer.IsDisk && !namesFormerTop)
        {
            return Resolution.Of(volume);
        }
        return Resolution.Of(disks.TopOf(volume) ?? volume);
    }

    static Resolution ForReader(PathReference reference, LayerName layer, VolumeInfo volume, DiskMap disks)
    {
        if (reference.FollowsDisk && disks.PartOf(volume) is DiskPart.Snapshot or DiskPart.Retired)
        {
            return Resolution.Of(disks.TopOf(volume));
        }
        if (reference.IsCovered)
        {
            return Resolution.Of(volume);
        }
        Guid? address = layer.IsDisk ? layer.Id : null;
        return NamesOtherSnapshot(reference, address, volume) ? Resolution.Merged : Resolution.Of(volume);
    }

    static Resolution ByAddress(Guid address, DiskMap disks) =>
        disks.FindAddress(address) is { } volume ? Resolution.Of(disks.TopOf(volume)) : Resolution.Deleted;

    static Resolution ByImage(ImageReference reference, DiskMap disks)
    {
        if (!reference.SharesImage && disks.FindAddress(reference.Image) is { } volume)
        {
            return NamesOtherSnapshot(reference, reference.Image, volume) ? Resolution.Merged : Resolution.Of(volume);
        }
        // Version 1.1.0 recorded no id for a disk that shares its image, so only its alias identifies it.
        // The image's UUID is not the id of a top that is labeled with another one, whatever its name.
        var candidates = disks.TopsIn(reference.Image).Where(top => reference.SharesImage || disks.IsUnlabeled(top));
        var namesakes = candidates.Where(top => RegisteredSource.AliasInXml(top.Alias) == reference.Alias).ToList();
        return namesakes is [var only] ? Resolution.Of(only) : Resolution.Deleted;
    }

    static bool HasAtSign(string? name) => name?.Contains('@', StringComparison.Ordinal) == true;
}
