using OvirtSpm.Guests.Attachments;

namespace OvirtSpm.Guests.Libvirt;

// The release of the disks that a running domain gives up.
sealed partial class LibvirtGuests
{
    public async Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request)
    {
        await definitions.RefreshAsync(request.Domain);
        return await editor.UnplugAsync(request, definitions.FollowAsync, async () =>
        {
            // A concurrent hot-plug has an attachment before it has a drive, so it would look unplugged.
            await plugging.WaitAsync();
            try
            {
                await ReleaseBackingLayersAsync(request.Domain!);
            }
            finally
            {
                plugging.Release();
            }
        });
    }

    /// <summary>A snapshot that is also below another of the guest's disks stays open, so no poll shows that it was unplugged.</summary>
    async Task ReleaseBackingLayersAsync(string domain)
    {
        var running = await host.Libvirt.CurrentAsync(domain);
        var (all, guest) = (await host.Volumes.ReadAsync(), LibvirtAddress.Of(running.Uuid));
        var tops = poolDisks.Of(running).Select(disk => disk.TopIn(DiskMap.Of(all))).OfType<VolumeInfo>().ToList();
        var below = tops.SelectMany(top => SnapshotList.ChainOf(top, all)).Select(layer => layer.Uuid).Except(tops.Select(top => top.Uuid));
        var readers = disks.List.All.FindAll(one => one.Guest == guest && one.State == AttachmentState.Reader);
        foreach (var reader in readers.IntersectBy(below, one => one.Volume))
        {
            await disks.DetachAsync(reader);
        }
    }

    /// <summary>Runs after each poll of a guest: records external snapshots, and detaches unplugged disks.</summary>
    async Task FollowDisksAsync(string guest, GuestState state)
    {
        starting.TryRemove(guest, out _);
        var files = state.Files;
        disks.List.Update(
            disks.List.All.FindAll(one => one.Guest == guest),
            one => one is { HasEnded: false, State: AttachmentState.Writer }
                ? one with { IsCovered = state.Covered.Any(covered => covered.Volume == one.Volume) } : one);
        var open = files.Select(host.VolumeAt).OfType<Guid>().ToHashSet();
        // Grant access again, because a restarted node has created new sockets.
        foreach (var socket in files.Where(file => file.EndsWith(".sock", StringComparison.Ordinal)))
        {
            if (host.VolumeAt(socket) is { } volume)
            {
                host.QemuAccess.Admit(new DiskLayer(volume, socket, IsDevice: false, IsRaw: false, ReadOnly: false));
            }
        }
        if (disks.List.All.Exists(one => one.Guest == guest && one is { HasEnded: false, State: AttachmentState.Writer }))
        {
            // Ignore errors: marking fails while libvirt is busy with the domain, and is retried after the next poll.
            await saved.MarkAsync(LibvirtAddress.DomainOf(guest)!.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        var missing = disks.List.All.FindAll(one => one.Guest == guest && !open.Contains(one.Volume)
            && !host.Volumes.IsPostponed(one.Volume)
            && one is { HasEnded: false, Peer: null, State: AttachmentState.Writer or AttachmentState.Reader } && !disks.IsInTask(one));
        if (missing.IsEmpty || plugging.CurrentCount == 0)
        {
            return;
        }
        var all = await host.Volumes.ReadAsync();
        // Poll again, because the last poll may predate a hot-plug or a restart of the guest.
        if (host.Guests.At(guest).Watch?.Session is not { } session)
        {
            return;
        }
        open = [.. (await session.PollAsync(null, PollScope.None, host.Ending)).Files.Select(host.VolumeAt).OfType<Guid>()];
        List<Attachment> unplugged = [];
        foreach (var one in missing.Where(one => !open.Contains(one.Volume) && !disks.IsInTask(one)))
        {
            if (DiskMap.Of(all).FindAddress(one.Disk) is { } top && open.Contains(top.Uuid))
            {
                disks.List.Update([one], merged => merged with { Volume = top.Uuid });
                continue;
            }
            unplugged.Add(one);
        }
        // A disk that another program keeps open must not hold back the others.
        await Task.WhenAll(unplugged.Select(ReleaseUnpluggedAsync));
    }

    async Task ReleaseUnpluggedAsync(Attachment unplugged)
    {
        if (!await definitions.TryReleaseAsync(unplugged))
        {
            return;
        }
        if (unplugged.State == AttachmentState.Reader && PidOf(unplugged.GuestName) is { } qemu)
        {
            host.Volumes.NoteClosed(unplugged.Volume, qemu);
        }
        await disks.DetachAsync(unplugged);
        host.Guests.At(unplugged.Guest).Watch?.RefreshDisks();
    }
}
