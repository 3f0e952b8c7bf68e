namespace OvirtSpm.VolumeOps.Images;

/// <summary>Gives an inactive disk new content under the same image UUID, without reading or changing its old data.</summary>
/// <remarks><code>
/// step                                          after a crash
/// 1  create the new volume, as a snapshot       the disk is unchanged
/// 2  label the former top as a snapshot         the disk has no top, so no guest starts; a repeated restore recreates it
/// 3  give the new volume the disk's name        complete
/// </code></remarks>
sealed class DiskReplacement(ImageWork work)
{
    const string What = "cannot be replaced";

    public async Task<VolumeInfo> RunAsync(CreateVolumeRequest request, Func<CreateVolumeRequest, Task<VolumeInfo>> create)
    {
        var uuid = Guid.TryParse(request.Volume, out var parsed) ? parsed : throw Refusal.Invalid("'volume' must be a uuid.");
        await ImpliedNames.StoreAsync(request, work);
        var former = work.Find(request.Replaces!);
        using var locked = work.Locks.Take([former.Uuid]);
        var disk = Check(former = work.Find(former.Name));
        VolumeSlot Retired(VolumeSlot slot, long time) =>
            slot.AsSnapshot(time) with { Description = SnapshotLabel.Describe(disk, SnapshotLabel.Replaced + former.Name[..8]) };
        ImageWork.RefuseOverfull(former, What, slot => Retired(slot, uint.MaxValue).Longest());
        await using var hold = await work.HoldAsync([former]);
        await work.RefuseCoveredAsync(former);

        var created = await create(request with
        {
            Image = $"{disk.Image}", Alias = DiskAlias.Of(SnapshotLabel.Describe(disk, $"restored-{uuid.ToString()[..8]}")),
            Flat = disk.IsFlat(), Replaces = former.Name,
        });
        using var lockedNew = work.Locks.Take([uuid]);
        VolumeSlot Promoted(VolumeSlot slot) => slot.AsTop() with { Description = disk.Description, DiskType = disk.DiskType };
        ImageWork.RefuseOverfull(former.Name, work.Find(created.Name).Slot!, What, Promoted);
        await work.TryReduceReadOnlyAsync(former);
        await work.WriteSlotAsync(former, slot => Retired(slot, created.Slot!.CreatedUnixSeconds));
        var top = await work.WriteSlotAsync(created, Promoted);
        work.Fenced(top.Name);
        return top;
    }

    VolumeSlot Check(VolumeInfo volume)
    {
        DiskProtection.Check(volume, What);
        var slot = LiveMarks.Unmarked(GuestVolumeRules.Disk(volume), What).Slot;
        var problem = slot is null ? "its metadata is not valid. Delete it, then restore the backup"
            : slot.Role == VolumeRole.Shared ? "it is a template"
            : !volume.Tags.IsUsable || volume.Tags.MovedFrom is not null || work.IsInUse(volume) ? "another operation on it is incomplete"
            // Guests of earlier releases address disks that share an image by volume UUID, which would still refer to the old content.
            : DiskMap.Of(work.Volumes).TopsIn(slot.Image) is not [var top] || top.Uuid != volume.Uuid
                ? "it is a snapshot, or shares its image with a clone. Restore the backup as a new disk" : null;
        return problem is null ? slot! : throw Refusal.Conflict($"volume {volume.Name} {What}: {problem}.");
    }
}
