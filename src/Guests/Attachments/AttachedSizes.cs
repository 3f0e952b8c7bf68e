using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Requests that the SPM record the resizes and internal snapshots that a manager's QEMU performs on attached images.</summary>
sealed class AttachedSizes(AttachmentService disks)
{
    static readonly TimeSpan RecordTimeout = TimeSpan.FromSeconds(3);

    readonly LiveHost host = disks.Host;
    readonly ConcurrentDictionary<Guid, (long VirtualBytes, int Snapshots)> recorded = [];

    /// <summary>
    /// Best effort, because attaching and detaching must work without an SPM. The SPM rechecks the image before any operation that depends
    /// on the record.
    /// </summary>
    public async Task TryRecordAsync(VolumeInfo top)
    {
        if (top.Slot.IsFlatCow())
        {
            await RecordAsync(top.Uuid).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Returns the disks of polled guests whose size or snapshot count has changed, each with a job that records the change.
    /// </summary>
    public IEnumerable<(Guid Volume, Func<Task> Follow)> Changed()
    {
        var written = disks.List.All.Where(one => one.State == AttachmentState.Writer).ToLookup(one => one.Volume);
        recorded.Keys.Where(volume => !written.Contains(volume)).ToList().ForEach(gone => recorded.TryRemove(gone, out _));
        return
            from guest in host.Guests.Watches()
            let state = guest.Watch.State
            where guest.Asked.Borrowed && state.Connected
            from disk in state.VirtualBytes
            let sizes = (disk.Value, state.InternalSnapshots)
            where recorded.GetValueOrDefault(disk.Key.Volume) != sizes && host.WhyNoSwitch([]) is null
            from one in written[disk.Key.Volume]
            select (one.Volume, (Func<Task>)(() => FollowAsync(one, guest.Watch, sizes)));
    }

    async Task FollowAsync(Attachment attachment, GuestWatch watch, (long VirtualBytes, int Snapshots) sizes)
    {
        await RecordAsync(attachment.Volume);
        using var held = await disks.List.LockAsync(attachment.Disk);
        if (disks.List.Current(attachment)?.State == AttachmentState.Writer && host.Find(attachment.Volume) is { ReadOnly: false })
        {
            // Reload the volume's maximum size.
            await host.Volumes.SetUseAsync(attachment.Volume, LayerUse.Top);
            watch.RefreshDisks();
            recorded[attachment.Volume] = sizes;
        }
    }

    async Task RecordAsync(Guid volume) =>
        await host.Spm().AskAsync(new RefreshVolumeRequest { Volume = $"{volume}" }).WaitAsync(RecordTimeout, host.Clock);
}
