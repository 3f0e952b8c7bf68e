using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Rebuilds damaged slots from an archive, or else from the volume's tags and image.</summary>
/// <remarks>
/// Without an archive, the format is a guess, because a guest can write a qcow2 header to a raw disk, and so is the size of a raw disk.
/// Such a volume is marked illegal until an operator accepts it.
/// </remarks>
static class SlotRepair
{
    const string GuessedAlias = "recovered-";

    public static bool IsGuessed(VolumeInfo volume) =>
        volume.Slot is { Legality: VolumeLegality.Illegal } slot && slot.Alias == $"{GuessedAlias}{volume.Tags.Slot}";

    public static async Task RunAsync(PoolDomain domain, IEnumerable<MetadataArchive> archives)
    {
        var (view, store) = (await DomainView.ReadAsync(domain, domain.Group), new SlotStore(domain.Slots, domain.Uuid));
        var archived = archives.Where(archive => archive.Group.Uuid == view.Group.Uuid).OrderByDescending(archive => archive.Group.Version)
            .Select(archive => archive.SlotsValidIn(view.Group)).ToList();
        foreach (var volume in view.Volumes.Where(volume => volume.Tags.IsUsable && volume.Problems.Any()))
        {
            var reading = await store.ReadAsync(volume.Tags.Slot!.Value);
            var isDamaged = reading.Slot is null || reading.Agreement == SlotAgreement.DamagedRecord;
            var isDisputed = volume.Uuid == Guid.Empty || volume.Has(VolumeProblemKind.SharedSlot)
                || volume.Has(VolumeProblemKind.SlotOfAnother);
            if (isDamaged && !isDisputed && view.ImageOf(volume) is { } image)
            {
                var saved = archived.Select(slots => slots.GetValueOrDefault(volume.Name)).FirstOrDefault(slot => slot is not null);
                var sizes = await Qcow2Sizes.ReadAsync(image);
                await store.WriteAsync(reading.Number, volume.Uuid, reading.Slot ?? Rebuild(view, volume, saved, sizes));
            }
        }
    }

    static VolumeSlot Rebuild(DomainView view, VolumeInfo volume, VolumeSlot? saved, Qcow2Sizes? image)
    {
        var isCow = image is not null || volume.Parent != Guid.Empty;
        var children = view.Volumes.Where(other => other.Parent == volume.Uuid).ToList();
        var slot = saved ?? new VolumeSlot
        {
            CapacityBytes = volume.AllocatedBytes, CreatedUnixSeconds = 0, Legality = VolumeLegality.Illegal,
            Description = DiskAlias.Describe($"{GuessedAlias}{volume.Tags.Slot}"),
            Domain = view.Domain.Uuid, Image = volume.Tags.Image!.Value, Parent = volume.Parent,
            Format = isCow ? VolumeFormat.Cow : VolumeFormat.Raw,
            Allocation = isCow ? VolumeAllocation.Sparse : VolumeAllocation.Preallocated,
            Role = children is [] ? VolumeRole.Leaf : VolumeRole.Internal,
        };
        // The disk may have been resized, or turned into a template, since the archive was written.
        return slot with
        {
            CapacityBytes = slot.Format == VolumeFormat.Cow && image is { VirtualBytes: > 0 and <= DomainLimits.LargestDiskBytes }
                ? CowSizes.RoundCapacity(image.VirtualBytes) : slot.CapacityBytes,
            Role = children.Exists(child => child.Tags.Image != volume.Tags.Image) ? VolumeRole.Shared : slot.Role,
        };
    }
}
