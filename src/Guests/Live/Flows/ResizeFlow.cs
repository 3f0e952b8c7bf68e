using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>Enlarges a thin disk: first its slot, then this host's limit for the volume, then the image. QEMU notifies the guest.</summary>
sealed class ResizeFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    const string HeaderNotWritten = "Failed to update the image size";

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var (resize, top) = ((GuestWork.Resize)asked, disks[0].Top);
        if (top.Slot!.Format == VolumeFormat.Raw)
        {
            throw Refusal.Conflict($"volume {top.Name} is raw: 'spm volume extend' enlarges its disk while no guest is using it. "
                + "After 'spm snapshot create' the disk is thin and can be resized at any time.");
        }
        var sizeBytes = resize.VirtualSizeBytes;
        if (resize.FromBytes == top.Slot.CapacityBytes)
        {
            // An idle guest is polled rarely, so the slot may still lack a resize by another program.
            sizeBytes += Math.Max(0, disks[0].Image.SizeBytes - top.Slot.CapacityBytes);
        }
        ImageResize.Check(ImageWork.Expect(top, resize.ExpectedGeneration), sizeBytes);
        if (sizeBytes > Math.Max(DomainLimits.DefaultDiskLimitBytes, disks[0].Image.SizeBytes)
            && disks[0].Image.Path.EndsWith(".sock", StringComparison.Ordinal))
        {
            // QEMU learned the size of the export when it connected, possibly before the domain's limit was raised.
            throw Refusal.Invalid($"volume {top.Name} is served over NBD and cannot be resized beyond "
                + $"{SizeText.Format(DomainLimits.DefaultDiskLimitBytes)} while its guest runs. Stop the guest first.");
        }
        await Host.AskSpmAsync(Work, new LiveStep.Enlarge(top.Uuid, Math.Max(sizeBytes, disks[0].Image.SizeBytes)));
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        if (pool.Marked is not [var volume] || Work.Note.Ending == LiveEnding.Untouched)
        {
            return;
        }
        var ((image, root), size) = (await FindAsync(guest, volume), volume.Slot!.CapacityBytes);
        try
        {
            if (image is not null && (image.SizeBytes >= size || !Work.IsCancelled))
            {
                var grows = image.SizeBytes < size;
                await (grows ? Host.AwaitSwitchableAsync([volume.Uuid]) : Task.CompletedTask);
                await Host.Volumes.SetUseAsync(volume.Uuid, LayerUse.Top);
                await Checkpoints.RemoveAsync(guest.Orders, image, bitmap => grows && bitmap.IsInconsistent);
                // Only ever grow: block_resize would silently shrink a larger image. An equal size may still be missing from the header.
                if ((await FindAsync(guest, volume)).Image?.SizeBytes <= size)
                {
                    await guest.Orders.RunAsync("block_resize", new { NodeName = root, Size = size });
                }
                image = image with { SizeBytes = size };
            }
        }
        catch (QmpCommandException refused) when (refused.Message.Contains(HeaderNotWritten, StringComparison.Ordinal))
        {
            // QEMU already uses the new size, so the mark stays until the header has it too. If the guest exits, the SPM writes it.
            throw Refusal.Unavailable($"{refused.Message}. The resize continues when QEMU can write to the disk.");
        }
        catch (QmpCommandException refused)
        {
            Work.Failure = Refusal.Conflict($"{refused.Message}. The disk keeps its size.");
        }
        Work.SaveBestEffort(image?.SizeBytes >= size ? Work.Note with { IsDone = true } : Work.Note with { Ending = LiveEnding.Untouched });
    }

    public override Task AbandonAsync(TaskVolumes pool)
    {
        Work.SaveBestEffort(Work.Note with { IsDone = Work.Note.IsDone || pool.Marked.Count > 0 });
        return Task.CompletedTask;
    }

    /// <remarks>QEMU notifies only the users of the node that is resized, and the device's node may be a filter above the image.</remarks>
    static async Task<(OpenImage? Image, string? Root)> FindAsync(LiveGuest guest, VolumeInfo volume)
    {
        var graph = await guest.GraphAsync();
        var image = graph.Images.FirstOrDefault(open => guest.VolumeOf(open) == volume.Uuid);
        return (image, graph.Chains.FirstOrDefault(chain => chain.Images[0].Node == image?.Node)?.Root ?? image?.Node);
    }
}
