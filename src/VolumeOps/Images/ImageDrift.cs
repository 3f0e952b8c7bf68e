using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Compares a volume's record with its image, which QEMU can change without the pool's knowledge.</summary>
sealed class ImageDrift(ImageWork work, IVolumeImager imager)
{
    /// <summary>Checks the volume whose content a request reads or changes.</summary>
    public Task BeforeAsync(IPoolRequest request) => request switch
    {
        CreateVolumeRequest create => BeforeAsync(create.Parent ?? create.Source),
        // A snapshot checks its disks itself, once no QEMU can change them.
        VolumeChange change and not (VolumeChange.Describe or VolumeChange.Set or VolumeChange.Freeze) => BeforeAsync(change.Volume),
        _ => Task.CompletedTask,
    };

    /// <exception cref="Refusal">The disk's newest data are outside the pool.</exception>
    public async Task BeforeAsync(string? reference)
    {
        if (reference is null || Find(reference) is not { } volume)
        {
            return;
        }
        await work.RefuseCoveredAsync(volume);
        if (await GrownToAsync(volume) is not null)
        {
            using var locked = work.Locks.Take([volume.Uuid]);
            await FollowAsync(work.Find(volume.Name));
        }
    }

    /// <summary>Records the size to which QEMU has grown a disk: a layer of the recorded size would cut its end off.</summary>
    /// <param name="volume">Locked by the caller.</param>
    public async Task<VolumeInfo> FollowAsync(VolumeInfo volume) => await GrownToAsync(volume) switch
    {
        null => volume,
        > DomainLimits.LargestDiskBytes => throw Refusal.Conflict(
            $"QEMU has grown volume {volume.Name} beyond {SizeText.Format(DomainLimits.LargestDiskBytes)}, the largest supported disk. "
            + "Activate it and copy it with 'qemu-img convert', or shrink it with 'qemu-img resize --shrink'."),
        long bytes => await work.WriteSlotAsync(volume, slot => slot with
        {
            // A raw file that is shorter than its record counts as truncated.
            CapacityBytes = slot.Format == VolumeFormat.Raw ? bytes : CowSizes.RoundCapacity(bytes),
        }),
    };

    /// <remarks>A marked volume or an open operation has its own order of header and record.</remarks>
    async Task<long?> GrownToAsync(VolumeInfo volume) =>
        volume is { IsUsable: true, Mark: null, Slot: { } slot } && !work.IsInUse(volume)
        && await (slot.Format == VolumeFormat.Cow ? imager.CapacityAsync(work.Layer(volume)) : work.RawCapacityAsync(volume)) is { } bytes
        && bytes > slot.CapacityBytes ? bytes : null;

    VolumeInfo? Find(string reference)
    {
        try
        {
            return work.Find(reference);
        }
        catch (Refusal)
        {
            // The request reports that itself, unless it is the repetition of one that removed the volume.
            return null;
        }
    }
}
