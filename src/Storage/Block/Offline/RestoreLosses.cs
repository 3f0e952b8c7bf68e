using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Finds the disks that would lose data if older metadata became current. Only reads.</summary>
static class RestoreLosses
{
    /// <summary>Compares the dump with the newest metadata that survives on the LUN.</summary>
    public static async Task<List<RestoreChange>> CompareAsync(PoolDomain domain, VolumeGroup dump, VolumeGroup newest)
    {
        await domain.Lun.Others.DiscoverAsync(newest);
        var now = await DomainView.ReadAsync(domain, newest);
        Dictionary<string, string> extentLosses = [];
        foreach (var volume in now.Volumes.Where(RestoreChanges.Exists))
        {
            if (await CompareAsync(now, volume, dump) is { } loss)
            {
                extentLosses[volume.Name] = loss;
            }
        }
        return new RestoreChanges(now.Volumes, (await DomainView.ReadAsync(domain, dump)).Volumes).Find(extentLosses);
    }

    /// <summary>Compares the dump with the images and slots, for a LUN on which no metadata survives.</summary>
    /// <param name="isLastCommit">The journal has named this text, so operations that it shows as unfinished really are.</param>
    /// <returns>A description of each volume that would lose data, or that cannot be checked.</returns>
    public static async Task<List<string>> FindAsync(PoolDomain domain, VolumeGroup dump, bool isLastCommit = false)
    {
        List<string> losses = [];
        await domain.Lun.Others.DiscoverAsync(dump);
        var view = await DomainView.ReadAsync(domain, dump);
        var slots = await new SlotStore(domain.Slots, domain.Uuid)
            .ReadAsync(Enumerable.Range(SlotGeometry.FirstSlot, SlotGeometry.MaximumVolumes));
        foreach (var volume in view.Volumes)
        {
            var reading = slots.GetValueOrDefault(volume.Tags.Slot ?? 0);
            var loss = RestoreChanges.Exists(volume) ? await WithoutMetadataAsync(view, volume) : null;
            if ((loss ?? (isLastCommit ? null : Outdated(volume, reading))) is { } text)
            {
                losses.Add($"{Named(volume.Alias ?? reading?.Slot?.Alias, volume.Name)} {text}");
            }
        }
        // The slots outlive the metadata, and show the volumes that it lacks.
        var known = view.Volumes.Where(one => !one.Has(VolumeProblemKind.SlotOfAnother)).Select(one => one.Tags.Slot ?? 0).ToHashSet();
        losses.AddRange(slots.Values.Where(one => one.Slot is not null && !known.Contains(one.Number))
            .Select(one => $"{Named(one.Slot!.Alias, one.Record?.Volume.ToString() ?? $"slot {one.Number}")} is not in the file"));
        return losses;
    }

    /// <summary>Finds the last commit's text at the location that the journal records, which works even if both headers are lost.</summary>
    public static async Task<VolumeGroup?> FindInJournalAsync(PoolDomain domain, VolumeGroupRead read)
    {
        // Only the last commit: an older text could hide acknowledged changes.
        if ((await domain.Journal.ReadAsync(null)).Commits.LastOrDefault() is not { Commit: { } commit } block)
        {
            return null;
        }
        var text = new NamedText(
            new(block.Position.Epoch, commit.Seqno), commit.SizeBytes, commit.Checksum, [commit.FirstPlace, commit.SecondPlace]);
        return await LostHeaders.FindAsync([domain.Lun.Metadata], read, text, domain.Group.Uuid);
    }

    public static string Named(string? alias, string id) => alias is null ? id : $"'{alias}' ({id})";

    /// <summary>Tells from a volume's slot that its tags in the dump are outdated.</summary>
    static string? Outdated(VolumeInfo volume, SlotReading? reading)
    {
        if (reading is not { Slot: { } slot } || reading.Record?.Volume != volume.Uuid)
        {
            return null;
        }
        if (volume.Tags.Initializing || volume.Tags.MovedFrom is not null)
        {
            return slot.Legality == VolumeLegality.Legal ? "has been completed since, and would be incomplete again" : null;
        }
        var isMerged = volume.Has(VolumeProblemKind.ParentsDiffer) || volume.Has(VolumeProblemKind.Illegal) && slot.HasParent;
        return isMerged && RestoreChanges.Exists(volume) ? "seems to have been part of a merge since, which the file would undo" : null;
    }

    static async Task<string?> WithoutMetadataAsync(DomainView dump, VolumeInfo volume) => dump.ImageOf(volume) is not { } image
        ? "cannot be checked from this host"
        : await VolumeHeader.TruncationAsync(image, volume.Slot) is not null ? "has grown since" : null;

    static async Task<string?> CompareAsync(DomainView now, VolumeInfo volume, VolumeGroup dump)
    {
        var (current, former) = (now.Group.Find(volume.Name)!, dump.Find(volume.Name));
        var keptBytes = former is null ? 0 : !current.IsLinear || !former.IsLinear ? former.SizeBytes
            : Extents(now.Group, current).Zip(Extents(dump, former)).TakeWhile(pair => pair.First == pair.Second).Count()
                * dump.ExtentSizeBytes;
        return keptBytes >= current.SizeBytes || keptBytes >= await UsedBytesAsync(now, volume, mayVanish: former is null) ? null
            : former is null ? "is not in the file" : "has grown or moved since";
    }

    static IEnumerable<(LvmUuid Device, long Extent)> Extents(VolumeGroup metadata, LogicalVolume volume) =>
        from segment in volume.Segments
        from index in Enumerable.Range(0, (int)segment.ExtentCount)
        select (metadata.PhysicalVolumes[segment.Areas[0].PvIndex].Uuid, segment.Areas[0].StartExtent + index);

    /// <param name="mayVanish">Return 0 for a thin disk without a parent that was never written, because dropping it loses no data.</param>
    static async Task<long> UsedBytesAsync(DomainView view, VolumeInfo volume, bool mayVanish)
    {
        if (volume.Slot is not { Format: VolumeFormat.Cow } slot || view.ImageOf(volume) is not { } area)
        {
            return volume.AllocatedBytes;
        }
        try
        {
            var image = await Qcow2Image.OpenAsync(area);
            var isEmpty = mayVanish && !slot.HasParent && image.Header.Snapshots == 0
                && await Qcow2Map.ReadAsync(image).AllAsync(extent => extent.Kind == MapKind.Unallocated);
            return isEmpty ? 0 : (await Qcow2End.FindAsync(area)).EndOffset;
        }
        catch (Qcow2Refused)
        {
            return volume.AllocatedBytes;
        }
    }
}
