using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>R53: compares a volume's record with its image, which QEMU can change without the pool's knowledge.</summary>
/// <param name="imager">Null checks only raw volumes. That is enough for a verbatim copy, because a qcow2 image contains its size.</param>
sealed class ImageDrift(ImageWork work, IVolumeImager? imager = null)
{
    readonly SemaphoreSlim recording = new(1);

    /// <summary>Checks the volume whose content a request reads or changes.</summary>
    public Task BeforeAsync(IPoolRequest request) => request switch
    {
        CreateVolumeRequest create => BeforeAsync(create.Parent ?? create.Source),
        RefreshVolumeRequest refresh => BeforeAsync(refresh.Volume),
        // A snapshot checks its disks itself, once no QEMU can change them.
        VolumeChange change and not (VolumeChange.Rename or VolumeChange.Set or VolumeChange.CreateSnapshot) => BeforeAsync(change.Volume),
        LiveStep.Join join => BeforeBaseAsync($"{join.Volume}"),
        _ => Task.CompletedTask,
    };

    /// <exception cref="Refusal">The disk's newest data are outside the pool.</exception>
    public async Task BeforeAsync(string? reference)
    {
        if (reference is null || ImpliedNames.Find(reference, work) is not { } volume)
        {
            return;
        }
        await work.RefuseCoveredAsync(volume);
        await RecordAsync(volume);
        await BeforeBaseAsync(volume.Name);
    }

    /// <summary>Checks a chain's raw base, of which a guest may have written more than was recorded when it became a parent.</summary>
    public async Task BeforeBaseAsync(string reference)
    {
        if (ImpliedNames.Find(reference, work) is { } volume
            && ImageChain.Of(volume, work.Find) is ImageChain.Whole { Volumes: [.., { Slot.Format: VolumeFormat.Raw } raw] })
        {
            await RecordAsync(raw);
        }
    }

    async Task RecordAsync(VolumeInfo volume)
    {
        if (await GrownToAsync(volume) is null && await FlatSizesAsync(volume) is null)
        {
            return;
        }
        // A guest's host and its manager often report the same change at once.
        using var turn = await recording.EnterAsync();
        using var locked = work.Locks.Take([volume.Uuid]);
        if (await FlatSizesAsync(await FollowAsync(work.Find(volume.Name))) is { } sizes)
        {
            await work.WriteSlotAsync(volume, slot => slot.WithSizes(sizes));
        }
    }

    /// <summary>Records the size that a guest sees, if it is larger: a copy or layer of the recorded size would lack the end.</summary>
    /// <param name="volume">The volume, which the caller must have locked.</param>
    public async Task<VolumeInfo> FollowAsync(VolumeInfo volume) => await GrownToAsync(volume) switch
    {
        null => volume,
        > DomainLimits.LargestDiskBytes => throw Refusal.Conflict(
            $"QEMU has grown volume {volume.Name} beyond {SizeText.Format(DomainLimits.LargestDiskBytes)}, the largest supported disk. "
            + "Activate it and copy it with 'qemu-img convert', or shrink it with 'qemu-img resize --shrink', "
            + "which discards the data beyond the new size."),
        long bytes => await work.WriteSlotAsync(volume, slot => slot with
        {
            // Do not round a raw volume up: a file that is shorter than its recorded capacity counts as truncated.
            CapacityBytes = slot.Format == VolumeFormat.Raw ? bytes : CowSizes.RoundCapacity(bytes, slot.IsFlat()),
        }),
    };

    async Task<long?> GrownToAsync(VolumeInfo volume)
    {
        if (Settled(volume) is not { } slot)
        {
            return null;
        }
        var bytes = slot.Format == VolumeFormat.Raw ? await work.RawCapacityAsync(volume) : (await SizesAsync(volume))?.VirtualBytes;
        return bytes > slot.CapacityBytes ? bytes : null;
    }

    async Task<Qcow2Sizes?> SizesAsync(VolumeInfo volume) => imager is null ? null : await imager.SizesAsync(work.Layer(volume));

    /// <returns>Null unless the volume is flat and its record is outdated.</returns>
    async Task<Qcow2Sizes?> FlatSizesAsync(VolumeInfo volume) => Settled(volume) is { } slot && slot.IsFlatCow()
        && await SizesAsync(volume) is var sizes && slot.WithSizes(sizes) != slot ? sizes : null;

    /// <remarks>Marked volumes and open operations are skipped, because they update the header and the slot in their own order.</remarks>
    VolumeSlot? Settled(VolumeInfo volume) => volume is { IsUsable: true, Mark: null } && !work.IsInUse(volume) ? volume.Slot : null;
}
