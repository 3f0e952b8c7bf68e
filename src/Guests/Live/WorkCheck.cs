using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Live;

/// <summary>Validates a request before its task starts.</summary>
sealed class WorkCheck(LiveHost host)
{
    /// <returns>The disks that the request names; for a merge, the upper volume.</returns>
    public static List<VolumeInfo> Named(GuestWork asked, IReadOnlyList<VolumeInfo> all)
    {
        var named = (asked.Disks ?? []).Select(disk => VolumeLookup.Find(disk ?? "", all)).ToList();
        if (named.GroupBy(volume => volume.Uuid).FirstOrDefault(same => same.Count() > 1) is { } twice)
        {
            throw Refusal.Invalid($"volume {twice.Key} is specified twice.");
        }
        var takesOneDisk = asked is GuestWork.Merge or GuestWork.Resize or GuestWork.Move;
        if (takesOneDisk ? named.Count != 1 : named.Count == 0 && asked.Guest is null)
        {
            throw Refusal.Invalid(takesOneDisk ? $"a {asked.Kind} takes exactly one disk." : "specify disks or a guest.");
        }
        return asked is GuestWork.Merge { SnapshotName: { } name } ? [SnapshotList.Find(SnapshotList.ChainOf(named[0], all), name).Upper] : named;
    }

    public async Task<LiveGuest> GuestAsync(GuestWork asked, List<VolumeInfo> named, IReadOnlyList<VolumeInfo> all)
    {
        var search = new GuestSearch(host);
        if (asked.Guest is { } name)
        {
            return await search.NamedAsync(name);
        }
        var disk = LiveMarks.Unmarked(named[0], $"is not available for a {asked.Kind} now");
        var writer = (await host.Node().AskAsync(new ListSnapshotsRequest(disk.Name))).Host;
        if (writer is { } other && other != host.Id)
        {
            throw Refusal.Conflict($"volume {disk.Name} is active on "
                + $"{KnownHost.Label(other, (await host.Membership.ReadRecordAsync(other))?.Name)}; send the request to that host.");
        }
        return (writer is null ? null : await search.WithAsync([disk.Uuid, .. SnapshotList.Above(disk, all).Select(volume => volume.Uuid)]))
            ?? throw new Refusal(RefusalCode.Conflict, $"host '{host.Membership.Identity.Name}' watches no running guest that writes to "
                + $"volume {disk.Name}.") { Reason = GuestWork.NoGuest };
    }

    public async Task<IReadOnlyList<LiveDisk>> DisksAsync(GuestWork asked, LiveGuest guest, List<VolumeInfo> named, IReadOnlyList<VolumeInfo> all)
    {
        if (await guest.Orders.JobsAsync() is [var job, ..])
        {
            throw Refusal.Conflict(
                $"guest '{guest.Name}' is running the block job '{job.Id}' of another program. Wait for it to complete.");
        }
        var disks = await guest.DisksAsync(named, all);
        foreach (var volume in disks.Select(disk => disk.Top).Concat(asked is GuestWork.Merge ? [] : named))
        {
            SnapshotList.Top(volume, all, $"is not available for a {asked.Kind} now");
        }
        if (asked is GuestWork.Migrate)
        {
            return disks;
        }
        // QEMU would work above the encryption, so a backup or a new layer would hold plain data, which the guest cannot open.
        if (disks.FirstOrDefault(disk => disk.Image.IsEncrypted) is { } encrypted)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' uses disk '{encrypted.Top.Alias ?? encrypted.Top.Name}' with QEMU's own LUKS "
                + $"encryption (libvirt's <encryption>), which rules out a {asked.Kind} while it runs. Stop the guest to back up, move "
                + "or resize that disk. It must not have snapshots.");
        }
        if (disks.FirstOrDefault(disk => disk.Image.ReadOnly || host.Find(disk.Top.Uuid) is not { ReadOnly: false }) is { } read)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' has volume {read.Top.Name} open read-only.");
        }
        if (await guest.Orders.RunStatusAsync() is "inmigrate" or "finish-migrate" or "postmigrate"
            || (await guest.Orders.MigrationAsync()).Status is not ("none" or "completed" or "failed" or "cancelled"))
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is being migrated. Wait for the migration to complete.");
        }
        await host.AwaitSwitchableAsync([.. disks.Select(disk => disk.Top.Uuid)]);
        return disks;
    }
}
