namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>R44: drains a LUN and removes it from the domain.</summary>
sealed class DeviceRetirement(SpmTerm term, HostViews hosts, VolumeRelocation relocation, VolumeLocks locks)
{
    VolumeGroup Group => term.Worker.Current;

    DomainDevices Devices => term.Domain.Devices;

    public async Task<DrainDeviceReply> DrainAsync(DrainDeviceRequest request)
    {
        var pv = Find(request.Device);
        var path = Devices.PathOf(pv);
        DrainDeviceReply Reply(long moved, IReadOnlyList<BlockedVolume> blocked) => new(path, moved, UsedBytes(pv), blocked);
        if (request.Cancel)
        {
            await (pv.IsAllocatable ? Task.CompletedTask : RequireUnreadAsync($"{path} is still being drained"));
            await SetAllocatableAsync(pv, true);
            return Reply(0, []);
        }

        await PrepareAsync(pv, $"{path} was not drained");
        List<BlockedVolume> blocked = [];
        var view = term.Volumes.View();
        foreach (var volume in view.Volumes.Where(volume =>
            view.Group.Find(volume.Name)!.Segments.Any(segment => segment.Areas.Any(area => area.PvIndex == pv.Index))))
        {
            var (moved, obstacle) = await relocation.TryAsync(volume, pv);
            if (obstacle is null)
            {
                return Reply(moved, []);
            }
            blocked.Add(obstacle);
        }
        return Reply(0, blocked);
    }

    public async Task<RemoveDeviceReply> RemoveAsync(RemoveDeviceRequest request)
    {
        var pv = Find(request.Device);
        var path = Devices.PathOf(pv);
        var what = $"{path} was not removed";
        if (UsedBytes(pv) is > 0 and var used)
        {
            throw Refusal.Conflict($"{what}: volumes use {SizeText.Format(used)} of it. Run 'spm domain drain-device' first.");
        }
        await (pv.IsAllocatable ? SetAllocatableAsync(pv, false) : RequireUnreadAsync(what));
        var group = await term.CommitAsync($"remove device {pv.Uuid}", what, draft =>
            DeviceTags.Change(draft, pv.Uuid, on => [on.RemovePhysicalVolume(pv.Uuid)]) is { } why
                ? new EditOutcome.Refused(why) : new EditOutcome.Done(0));
        var isErased = await TryEraseAsync(pv, path);
        term.Domain.Lun.Others.Leave(pv.Uuid);
        // Hosts close the LUN when they read the metadata. One that does not answer now does so later.
        await Task.WhenAny(hosts.OfRunningAsync(new(), what));
        return new RemoveDeviceReply(
            path, $"{pv.Uuid}", isErased, group.TotalExtents * group.ExtentSizeBytes, Devices.FreeExtents(group) * group.ExtentSizeBytes);
    }

    /// <summary>
    /// Checks that the LUN can be drained and stops allocations on it. Querying the hosts also makes them load the extents of the previous
    /// batch.
    /// </summary>
    async Task PrepareAsync(PhysicalVolume pv, string what)
    {
        if (UsedBytes(pv) > 0)
        {
            Devices.RequirePath(pv, what);
        }
        foreach (var view in await hosts.OfUsersAsync(what))
        {
            foreach (var target in Group.PhysicalVolumes.Where(other => other.IsAllocatable && other.Uuid != pv.Uuid))
            {
                view.Require(target.Uuid, Devices.PathOf(target), Group.EndOf(target), what);
            }
        }
        var free = new VolumeGroupDraft(Group, other => other.Uuid != pv.Uuid && Devices.CanAllocateOn(other)).FreeExtents
            * Group.ExtentSizeBytes;
        var room = Math.Max(0, (SpaceRules.Of(Group, Devices) with { FreeBytes = free }).MaintenanceBytes);
        if (UsedBytes(pv) > room)
        {
            Devices.Failing().ToList().ForEach(target => Devices.RequirePath(target, what));
            throw Refusal.NoSpace($"{what}: volumes use {SizeText.Format(UsedBytes(pv))} of it, and the other LUNs have room for "
                + $"{SizeText.Format(room)}{(room < free ? " above the reserve" : "")}. Add or enlarge a LUN, or delete volumes.");
        }
        await SetAllocatableAsync(pv, false);
    }

    /// <summary>R44: fails if a host or a running operation may still read a volume's former extents on the drained LUN.</summary>
    async Task RequireUnreadAsync(string what)
    {
        if ((await hosts.OfUsersAsync(what)).FirstOrDefault(view => view.Reply.Stale is not null) is { } behind)
        {
            throw Refusal.Conflict($"{what}: {behind.Host} may still read from it: {behind.Reply.Stale}");
        }
        if (locks.Busy() is [var volume, ..])
        {
            throw Refusal.Conflict($"{what}: an operation on volume {volume} may still read from it. Try again when that has completed.");
        }
    }

    async Task<bool> TryEraseAsync(PhysicalVolume pv, string path)
    {
        try
        {
            using var device = (await term.Domain.Lun.Others.FindAsync(pv.Uuid, path)).Device;
            using var entry = term.Fence.Enter();
            await (device is null ? default : NewPhysicalVolume.EraseAsync(device.Metadata, pv.Uuid, term.Fence));
            return device is not null;
        }
        catch (IOException)
        {
            return false;
        }
    }

    Task<VolumeGroup> SetAllocatableAsync(PhysicalVolume pv, bool isAllocatable) => term.CommitAsync(
        $"{(isAllocatable ? "reopen" : "drain")} device {pv.Uuid}", $"{Devices.PathOf(pv)} was not changed",
        draft => draft.SetAllocatable(pv.Uuid, isAllocatable));

    long UsedBytes(PhysicalVolume pv) => Group.UsedExtentsOf(pv) * Group.ExtentSizeBytes;

    /// <remarks>The path that another host has recorded may lead to a different LUN here, so this host's paths come first.</remarks>
    PhysicalVolume Find(string device)
    {
        var (all, others) = (Group.PhysicalVolumes, term.Domain.Lun.Others);
        var pv = all.FirstOrDefault(one => $"{one.Uuid}" == device || others.IsSame(device, Devices.PathOf(one)))
            ?? all.FirstOrDefault(one => one.DeviceHint == device)
            ?? throw Refusal.NotFound($"'{device}' is not a LUN of this domain. Specify one of these by path or UUID: "
                + $"{string.Join(", ", all.Select(one => $"{Devices.PathOf(one)} ({one.Uuid})"))}.");
        if (pv.Index > 0 && Group.LogicalVolumes.FirstOrDefault(volume =>
            SpecialVolumes.IsSpecial(volume.Name) && volume.Runs.Any(run => run.PvIndex == pv.Index)) is { } special)
        {
            throw Refusal.Conflict($"{Devices.PathOf(pv)} holds the special volume '{special.Name}', and cannot be drained or removed. "
                + "Use 'spm domain drain' to move the disks to another domain.");
        }
        return pv.Index > 0 ? pv : throw Refusal.Conflict($"{Devices.PathOf(pv)} is the domain's first LUN, which holds the metadata "
            + "and the leases, and cannot be drained or removed. Use 'spm domain drain' to move the disks to another domain.");
    }
}
