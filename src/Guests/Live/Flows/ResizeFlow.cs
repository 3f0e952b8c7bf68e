using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>Enlarges a thin disk: first its slot, then this host's limit for the volume, then the image. QEMU notifies the guest.</summary>
sealed class ResizeFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var (resize, top) = ((GuestWork.Resize)asked, disks[0].Top);
        if (top.Slot!.Format == VolumeFormat.Raw)
        {
            throw Refusal.Conflict($"volume {top.Name} is raw: 'spm volume extend' enlarges its disk while no guest is using it. "
                + "After 'spm snapshot create' the disk is thin and can be resized at any time.");
        }
        ImageResize.Check(ImageWork.Expect(top, resize.ExpectedGeneration), resize.VirtualSizeBytes);
        if (resize.VirtualSizeBytes > Math.Max(DomainLimits.DefaultDiskLimitBytes, disks[0].Image.SizeBytes)
            && disks[0].Image.Path.EndsWith(".sock", StringComparison.Ordinal))
        {
            // QEMU learned the size of the export when it connected, possibly before the domain's limit was raised.
            throw Refusal.Invalid($"volume {top.Name} is served over NBD and cannot be resized beyond "
                + $"{SizeText.Format(DomainLimits.DefaultDiskLimitBytes)} while its guest runs. Stop the guest first.");
        }
        await Host.AskSpmAsync(Work, new LiveStep.Enlarge(top.Uuid, Math.Max(resize.VirtualSizeBytes, disks[0].Image.SizeBytes)));
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        if (pool.Marked is not [var volume] || Work.Note.Ending == LiveEnding.Untouched)
        {
            return;
        }
        var graph = await guest.GraphAsync();
        var image = graph.Images.FirstOrDefault(open => guest.VolumeOf(open) == volume.Uuid);
        try
        {
            if (image?.SizeBytes >= volume.Slot!.CapacityBytes)
            {
                // Another program has resized the image; only this host's limit is still the old one.
                await Host.Volumes.SetUseAsync(volume.Uuid, LayerUse.Top);
            }
            // Only ever grow: block_resize would silently shrink a larger image.
            if (image?.SizeBytes < volume.Slot!.CapacityBytes && !Work.IsCancelled)
            {
                await Host.AwaitSwitchableAsync([volume.Uuid]);
                await Host.Volumes.SetUseAsync(volume.Uuid, LayerUse.Top);
                await Checkpoints.RemoveAsync(guest.Orders, image, bitmap => bitmap.IsInconsistent);
                // QEMU notifies only the users of the node that is resized, and the device's node may be a filter above the image.
                var root = graph.Chains.FirstOrDefault(chain => chain.Images[0].Node == image.Node)?.Root ?? image.Node;
                await guest.Orders.RunAsync("block_resize", new { NodeName = root, Size = volume.Slot.CapacityBytes });
                image = image with { SizeBytes = volume.Slot.CapacityBytes };
            }
        }
        catch (QmpCommandException refused)
        {
            Work.Failure = Refusal.Conflict($"{refused.Message}. The disk keeps its size.");
        }
        Work.SaveBestEffort(image?.SizeBytes >= volume.Slot!.CapacityBytes
            ? Work.Note with { IsDone = true } : Work.Note with { Ending = LiveEnding.Untouched });
    }

    public override Task AbandonAsync(TaskVolumes pool)
    {
        Work.SaveBestEffort(Work.Note with { IsDone = Work.Note.IsDone || pool.Marked.Count > 0 });
        return Task.CompletedTask;
    }
}
