using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Storage.Block.Activation;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Discards the unused space of a domain without a single write, so that it works on a thin array that is full.</summary>
/// <remarks>
/// Even a lease needs writes. So no host may be in the domain, and that is checked again before each step. A step that hangs while a node
/// starts can land in a volume, as the late write of any offline command can. Guests may keep running: their volumes stay active.
/// </remarks>
static class OfflineTrim
{
    const string What = "the free space was not trimmed";

    /// <summary>A step must be much shorter than the time that a node needs to join.</summary>
    const long StepBytes = 1L << 30;

    /// <param name="wait">Waits until the hosts that have not left the domain are proven dead.</param>
    /// <exception cref="Refusal">A host is in the domain, or the metadata may not show all extents that are in use.</exception>
    public static async Task<TrimReply> RunAsync(
        ILun lun, TimeProvider clock, bool wait, IProgress<double> progress, CancellationToken stop)
    {
        var domain = await PoolDomain.OpenAsync(lun);
        var hosts = new HostUse(domain, domain.Uuid, clock);
        await hosts.RefuseWhenUsedAsync(What, wait, stop);
        var read = await lun.ReadGroupAsync();
        var group = await SettledGroupAsync(domain, read);
        var runs = new VolumeGroupDraft(group, domain.Devices.CanAllocateOn).FreeRunsFrom(0, 0)
            .Select(run => SegmentOf(domain, group, run)).ToList();
        runs.AddRange(await UnusedEndsAsync(domain, group));
        var supported = runs.FindAll(run => run.Device.DiscardStepBytes > 0);
        var (totalBytes, doneBytes) = (supported.Sum(run => run.LengthBytes), 0L);
        foreach (var run in supported)
        {
            var stepBytes = Math.Min(run.Device.DiscardStepBytes, StepBytes);
            for (var at = 0L; at < run.LengthBytes; at += stepBytes)
            {
                stop.ThrowIfCancellationRequested();
                await hosts.RefuseNewcomersAsync(What, own: 0);
                if (await MetadataReader.PollAsync([lun.Metadata], read))
                {
                    throw Refusal.Conflict($"{lun.Path}: {What}: another program has changed the metadata in the meantime. Try again.");
                }
                var lengthBytes = Math.Min(stepBytes, run.LengthBytes - at);
                await run.Device.DiscardAsync(run.DeviceOffsetBytes + at, lengthBytes);
                doneBytes += lengthBytes;
                progress.Report((double)doneBytes / totalBytes);
            }
        }
        foreach (var device in supported.Select(run => run.Device).Distinct())
        {
            await device.FlushAsync();
        }
        return new TrimReply(doneBytes, Next: null, [.. runs.Except(supported).Select(run => run.Device.Name).Distinct()]);
    }

    /// <summary>R5: the next SPM may choose another text if the copies differ, or if the journal has later commits.</summary>
    static async Task<VolumeGroup> SettledGroupAsync(PoolDomain domain, VolumeGroupRead read)
    {
        var path = domain.Lun.Path;
        var group = read.Group ?? throw Refusal.Damaged($"{path}: {What}: the volume group cannot be read: {read.Problem}");
        var journal = await domain.Journal.ReadAsync(group);
        if (read.StaleCopy is not null || journal.LostAbove(group.Epoch ?? 0, group.Seqno).Count > 0)
        {
            throw Refusal.Conflict($"{path}: {What}: the last commit is incomplete, so it is unknown which extents are free. "
                + "Free some space on the array in another way, and start a node.");
        }
        return group;
    }

    /// <summary>The space after images that no guest can be writing. A new volume often gets the extents of a deleted one.</summary>
    static async Task<List<VolumeSegment>> UnusedEndsAsync(PoolDomain domain, VolumeGroup group)
    {
        var view = await DomainView.ReadAsync(domain, group);
        var maps = await ActivationMaps.ReadAllAsync(domain);
        var changing = (await domain.Journal.ReadAsync(group)).State().Open.Select(operation => view.Find(operation.Volume)?.Tags.Image);
        var busyImages = view.Volumes.Where(volume => volume.Mark is not null).Select(volume => volume.Tags.Image).Union(changing).ToList();
        List<VolumeSegment> ends = [];
        foreach (var volume in view.Volumes.Where(volume => volume is { Slot.Format: VolumeFormat.Cow, Problems.Count: 0 }))
        {
            var isIdle = maps.UsersOf(volume.Tags.Slot!.Value) is [] && !busyImages.Contains(volume.Tags.Image);
            // R10: a QEMU that has lost its volume may return, with writes that it has not yet entered in its tables.
            var isReadOnly = volume.Slot!.Role is VolumeRole.Internal or VolumeRole.Shared;
            if (!isIdle || !isReadOnly && await WriteStamp.MayBeWrittenAsync(domain, view, volume))
            {
                continue;
            }
            if (view.ImageOf(volume) is { } image && await EndOfAsync(image) is { } endBytes && endBytes < image.SizeBytes)
            {
                ends.AddRange(domain.Devices.Table(group, group.Find(volume.Name)!).Locate(endBytes, image.SizeBytes - endBytes));
            }
        }
        return ends;
    }

    /// <returns>Null for an image that needs a repair, which might find data beyond its end.</returns>
    static async Task<long?> EndOfAsync(VolumeImage image)
    {
        try
        {
            var end = await Qcow2End.FindAsync(image);
            return end.Method == EndMethod.Refcounts ? CowSizes.RoundUp(end.EndOffset, 1 << 20) : null;
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }

    static VolumeSegment SegmentOf(PoolDomain domain, VolumeGroup group, ExtentRun run)
    {
        var device = group.PhysicalVolumes[run.PvIndex];
        var offsetBytes = device.ExtentStartBytes + run.Start * group.ExtentSizeBytes;
        return domain.Segment("to be trimmed", new SegmentReply($"{device.Uuid}", offsetBytes, run.Length * group.ExtentSizeBytes));
    }
}
