namespace OvirtSpm.Storage.Files;

/// <summary>Enlarges an inactive raw volume: first its file, then the capacity in its metadata.</summary>
/// <remarks>
/// In between, the file is larger than recorded, as after a resize by QEMU. The size is absolute, so the request is idempotent.
/// </remarks>
sealed class FileGrowth(FileWork work)
{
    public async Task<VolumeInfo> GrowAsync(VolumeInfo volume, long bytes)
    {
        if (bytes > DomainLimits.LargestDiskBytes)
        {
            throw Refusal.Invalid(
                $"a disk size of {bytes} bytes is out of range; the maximum is {SizeText.Format(DomainLimits.LargestDiskBytes)}.");
        }
        if (volume.Slot!.Role == VolumeRole.Shared || work.ChildrenOf(volume).Count > 0)
        {
            throw Refusal.Conflict($"cannot extend volume {volume.Name}: other volumes are based on it, so it must not change.");
        }
        using var locked = work.Locks.Take([volume.Uuid]);
        await using var hold = await work.HoldAsync([volume]);
        // QEMU may have grown the file beyond what is requested.
        var capacity = CowSizes.RoundCapacity(Math.Max(bytes, await work.RawCapacityAsync(volume) ?? 0));
        using var promised = ImageResize.Promise(work, volume, capacity);
        volume = await work.GrowRawAsync(volume, capacity);
        work.Fenced(volume.Name);
        return volume;
    }
}
