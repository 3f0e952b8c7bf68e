using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Makes the disk of a thin volume larger, while no guest uses it.</summary>
/// <remarks>
/// The qcow2 header is resized before the slot. In between, the image is larger than recorded, which is harmless, and recovery completes
/// the journaled operation. The size is absolute, so the request is idempotent.
/// </remarks>
sealed class ImageResize(ImageWork work, IImageTool tool)
{
    public async Task<VolumeInfo> ResizeAsync(VolumeInfo volume, long capacityBytes, RequestId? id, int? generation, CancellationToken stop)
    {
        Check(volume, capacityBytes);
        var capacity = CowSizes.RoundCapacity(capacityBytes, volume.Slot!.IsFlat());
        using var locked = work.Locks.Take([volume.Uuid]);
        await using var hold = await work.HoldAsync([volume]);
        volume = ImageWork.Expect(work.Find(volume.Name), generation);
        Check(volume, capacityBytes);
        if (work.ChildrenOf(volume) is [var child, ..])
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} cannot be resized: it is the parent of {child.Name}. Resize that volume instead.");
        }
        if (work.IsMerging(volume))
        {
            throw Refusal.Unavailable(
                $"volume {volume.Name} is being merged into its parent. 'spm journal show' shows what the merge is waiting for.");
        }
        ImageWork.RefuseOverfull(volume, "cannot be resized", slot => Resized(slot, capacity));
        using var promised = Promise(work, volume, capacity);
        var operation = await work.BeginAsync(OperationKind.Resize, id, volume, capacity);
        try
        {
            return await GrowAsync(volume, operation, stop);
        }
        finally
        {
            work.Leave(operation);
        }
    }

    /// <summary>
    /// Completes a resize that was left open in the journal. Throws while the volume is in use, so that recovery retries later.
    /// </summary>
    public async Task ResumeAsync(VolumeInfo volume, JournalRecord.Begun operation)
    {
        using var locked = work.Locks.Take([volume.Uuid]);
        await using var hold = await work.HoldAsync([volume]);
        await GrowAsync(work.Find(volume.Name), operation, CancellationToken.None);
    }

    async Task<VolumeInfo> GrowAsync(VolumeInfo volume, JournalRecord.Begun operation, CancellationToken stop)
    {
        if (volume.Slot is not { } slot)
        {
            throw Refusal.Conflict($"the metadata of volume {volume.Name} is not valid; 'spm domain check' shows why.");
        }
        // After a failed live resize, version 1.1.0 may have recorded a size that the header lacks.
        if (slot.CapacityBytes <= operation.ToBytes)
        {
            try
            {
                ImageWork.RefuseOverfull(volume, "cannot be resized", now => Resized(now, operation.ToBytes));
                var has = await tool.ResizeAsync(work.Layer(volume), operation.ToBytes, work.MayWrite, stop);
                volume = has > slot.CapacityBytes ? await work.WriteSlotAsync(volume, now => Resized(now, has)) : volume;
            }
            catch (Refusal) when (work.MayWrite())
            {
                // A retry would fail too. At worst, the header is left with a larger size than the slot.
                work.End(operation, OperationOutcome.Undone);
                throw;
            }
            work.Fenced(volume.Name);
        }
        work.End(operation, OperationOutcome.Done);
        return volume;
    }

    /// <summary>Validates a resize that a manager's QEMU will perform.</summary>
    public static VolumeInfo CheckPlanned(ImageWork work, RefreshVolumeRequest request)
    {
        var volume = work.Find(request.Volume);
        if (request.PlannedBytes is { } bytes)
        {
            Check(volume, bytes);
            Promise(work, volume, CowSizes.RoundCapacity(bytes)).Dispose();
        }
        return volume;
    }

    public static IDisposable Promise(ImageWork work, VolumeInfo volume, long capacityBytes)
    {
        var slot = Resized(volume.Slot!, capacityBytes);
        var bytes = slot.Format == VolumeFormat.Raw ? capacityBytes : CowSizes.MaximumBytes(slot.ContentBytes(), work.ExtentBytes);
        return work.Promise(new(volume.Uuid, bytes), $"volume {volume.Name} was not resized");
    }

    static VolumeSlot Resized(VolumeSlot slot, long capacityBytes) => (slot with { CapacityBytes = capacityBytes }).WithNextGeneration();

    public static void Check(VolumeInfo volume, long capacityBytes)
    {
        var slot = ImageWork.Usable(volume, "cannot be resized").Slot!;
        if (slot.Format == VolumeFormat.Raw)
        {
            throw Refusal.Conflict($"volume {volume.Name} is raw: use 'spm volume extend' to enlarge it.");
        }
        if (slot.Role == VolumeRole.Shared)
        {
            throw Refusal.Conflict($"volume {volume.Name} is a template: a read-only backing image cannot be resized.");
        }
        if (capacityBytes <= 0 || capacityBytes > DomainLimits.LargestDiskBytes)
        {
            throw Refusal.Invalid(
                $"a virtual size of {capacityBytes} bytes is out of range; " +
                $"the maximum is {SizeText.Format(DomainLimits.LargestDiskBytes)}.");
        }
        if (CowSizes.RoundCapacity(capacityBytes, slot.IsFlat()) < slot.CapacityBytes)
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} has a virtual size of {SizeText.Format(slot.CapacityBytes)} and cannot be shrunk: " +
                $"the guest's data beyond {SizeText.Format(capacityBytes)} would be lost.");
        }
    }
}
