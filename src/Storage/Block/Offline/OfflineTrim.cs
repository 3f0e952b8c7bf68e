using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Activation;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Discards the unused space of a domain in which no node runs. It also works on a thin array that is full.</summary>
/// <remarks>
/// The SPM lease keeps a starting node from allocating extents that a slow discard has yet to reach. A full array refuses the lease's
/// writes, so the first steps then run without it, until the array has space again. Before each step, the trim checks that no host has
/// joined. Guests may keep running: their volumes stay active.
/// </remarks>
sealed class OfflineTrim(PoolDomain domain, HostUse hosts, IProgress<double> progress, CancellationToken stop)
{
    const string What = "the free space was not trimmed";

    /// <summary>A step must be much shorter than the time that a node needs to join.</summary>
    const long StepBytes = 1L << 30;

    /// <summary>The text of ENOSPC.</summary>
    const string NoSpace = "No space left on device";

    readonly Queue<VolumeSegment> steps = [];
    readonly HashSet<string> unsupported = [];
    VolumeGroupRead? planned;
    long totalBytes, doneBytes;

    /// <param name="open">Opens the LUN. Each attempt to acquire the lease opens it separately, and releases its own locks.</param>
    /// <param name="wait">Waits until the hosts that have not left the domain are proven dead.</param>
    /// <exception cref="Refusal">A host is in the domain, or the metadata may not show all extents that are in use.</exception>
    public static async Task<TrimReply> RunAsync(
        Func<ILun> open, OfflinePorts ports, bool wait, IProgress<double> progress, CancellationToken stop)
    {
        using var lun = open();
        var domain = await PoolDomain.OpenAsync(lun);
        var hosts = new HostUse(domain, domain.Uuid, ports.BootClock);
        await hosts.RefuseWhenUsedAsync(What, wait, stop);
        var trim = new OfflineTrim(domain, hosts, progress, stop);
        // An attempt can take seconds, so the distance between two of them doubles.
        for (var count = 1; !await trim.TryUnderLeaseAsync(open, ports, wait); count *= 2)
        {
            await trim.DiscardAsync(count, own: 0, fence: null);
            if (trim.steps.Count == 0)
            {
                break;
            }
        }
        return new TrimReply(trim.doneBytes, Next: null, [.. trim.unsupported]);
    }

    /// <returns>False if the array has no space for the lease's writes.</returns>
    async Task<bool> TryUnderLeaseAsync(Func<ILun> open, OfflinePorts ports, bool wait)
    {
        var hasLease = false;
        try
        {
            using var lun = open();
            await using var spm = await OfflineSpm.JoinAsync(await PoolDomain.OpenAsync(lun), ports, stop);
            return await spm.LeadAsync<bool>(wait, async fence =>
            {
                hasLease = true;
                await DiscardAsync(int.MaxValue, spm.Membership.Identity.HostId, fence);
                return new Led<bool>.Done(true);
            }, stop);
        }
        catch (Exception failed) when (!hasLease && IsArrayFull(failed))
        {
            return false;
        }
    }

    /// <remarks>The lease library reports a failed write as text. A slow array does not count, because it needs the lease most.</remarks>
    static bool IsArrayFull(Exception failed) =>
        failed is Refusal or IOException && failed.Message.Contains(NoSpace, StringComparison.Ordinal);

    /// <param name="own">The host id that this command holds; 0 for none.</param>
    async Task DiscardAsync(int count, int own, PoolFence? fence)
    {
        planned ??= await PlanAsync();
        HashSet<IDataDevice> devices = [];
        for (var done = 0; done < count && steps.TryDequeue(out var step); done++)
        {
            stop.ThrowIfCancellationRequested();
            await hosts.RefuseNewcomersAsync(What, own);
            if (await MetadataReader.PollAsync([domain.Lun.Metadata], planned))
            {
                throw Refusal.Conflict($"{domain.Lun.Path}: {What}: another program has changed the metadata in the meantime. Try again.");
            }
            if (fence?.MayWrite() == false)
            {
                throw Refusal.NotLeader($"{domain.Lun.Path}: {What}: the lease was lost. Try again.");
            }
            await step.Device.DiscardAsync(step.DeviceOffsetBytes, step.LengthBytes);
            devices.Add(step.Device);
            doneBytes += step.LengthBytes;
            progress.Report((double)doneBytes / totalBytes);
        }
        foreach (var device in devices)
        {
            await device.FlushAsync();
        }
    }

    /// <returns>The metadata from which the steps follow.</returns>
    async Task<VolumeGroupRead> PlanAsync()
    {
        var read = await domain.Lun.ReadGroupAsync();
        var group = await SettledGroupAsync(domain, read);
        var runs = new VolumeGroupDraft(group, domain.Devices.CanAllocateOn).FreeRunsFrom(0, 0)
            .Select(run => SegmentOf(domain, group, run)).ToList();
        runs.AddRange(await UnusedEndsAsync(domain, group));
        unsupported.UnionWith(runs.Where(run => run.Device.DiscardStepBytes == 0).Select(run => run.Device.Name));
        foreach (var run in runs.Where(run => run.Device.DiscardStepBytes > 0))
        {
            var stepBytes = Math.Min(run.Device.DiscardStepBytes, StepBytes);
            for (var at = 0L; at < run.LengthBytes; at += stepBytes)
            {
                var lengthBytes = Math.Min(stepBytes, run.LengthBytes - at);
                steps.Enqueue(run with { DeviceOffsetBytes = run.DeviceOffsetBytes + at, LengthBytes = lengthBytes });
            }
            totalBytes += run.LengthBytes;
        }
        return read;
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
