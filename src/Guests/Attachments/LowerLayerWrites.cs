using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Reports the guests that write to a snapshot or template outside a task, as after another program's block commit.</summary>
/// <remarks>In a directory only its mode protects such a file, and that does not stop a QEMU that runs as root.</remarks>
sealed class LowerLayerWrites(LiveHost host, Func<string, bool> hasTask)
{
    readonly ConcurrentDictionary<(string Guest, Guid Volume), WarningReply> found = [];

    /// <summary>The targets of each guest that were checked last. Each poll has a list of its own.</summary>
    readonly ConcurrentDictionary<string, object> checkedTargets = [];

    /// <summary>The damage outlasts the write, so a warning stays for as long as its guest is watched.</summary>
    public IEnumerable<WarningReply> Warnings => found.Values;

    /// <returns>The guests whose latest poll needs a check.</returns>
    public List<WatchGuestRequest> Suspects()
    {
        var watches = host.Guests.Watches();
        foreach (var gone in checkedTargets.Keys.Except(watches.Select(one => one.Asked.Name!)))
        {
            checkedTargets.TryRemove(gone, out _);
            found.Keys.Where(key => key.Guest == gone).ToList().ForEach(key => found.TryRemove(key, out _));
        }
        return [.. watches.Where(one => NeedsCheck(one.Asked, one.Watch.State)).Select(one => one.Asked)];
    }

    public async Task CheckAsync(WatchGuestRequest guest)
    {
        if (host.Guests.At(guest.Qmp).Watch is not { Session: { } session, State: var state })
        {
            return;
        }
        checkedTargets[guest.Name!] = state.OtherTargets;
        try
        {
            await CheckAsync(guest, session, state);
        }
        catch (Exception later) when (later is Refusal or IOException or QmpCommandException)
        {
            // The guest may just have stopped. Its next poll repeats the check.
            DiagnosticLog.Tasks.Debug($"the layers of guest '{guest.Name}' cannot be checked now: {later.Message}");
        }
    }

    async Task CheckAsync(WatchGuestRequest guest, IGuestSession session, GuestState state)
    {
        var all = await host.Volumes.ReadAsync();
        var written = Unreported(guest, state).ToList();
        var lower = all.Where(volume => written.Contains(volume.Uuid) && IsLowerLayer(volume, all)).ToList();
        if (lower is [])
        {
            return;
        }
        // Poll again, because the last poll may predate the end of a task.
        var polled = await session.PollAsync(null, PollScope.None, host.Ending);
        var files = polled.Devices.Where(device => !device.ReadOnly)
            .SelectMany(device => new[] { polled.BottomOf(device)?.OpenPath, device.JobTarget });
        foreach (var volume in lower.IntersectBy(VolumesAt(files.OfType<string>()), volume => volume.Uuid).Where(_ => !hasTask(guest.Qmp)))
        {
            Report(guest.Name!, volume);
        }
    }

    static bool IsLowerLayer(VolumeInfo volume, IReadOnlyList<VolumeInfo> all)
    {
        var above = SnapshotList.Above(volume, all).ToList();
        return volume.Slot?.Role == VolumeRole.Shared || above is not [] && above.Append(volume).All(one => one.Mark is null);
    }

    bool NeedsCheck(WatchGuestRequest guest, GuestState state)
    {
        // A migration leaves the guest with read-only volumes on one of its hosts.
        var mayWrite = state is { Connected: true, RunStatus: not ("inmigrate" or "finish-migrate" or "postmigrate" or "migrating") };
        return mayWrite && Unreported(guest, state).Any() && !hasTask(guest.Qmp)
            && !ReferenceEquals(checkedTargets.GetValueOrDefault(guest.Name!), state.OtherTargets);
    }

    IEnumerable<Guid> Unreported(WatchGuestRequest guest, GuestState state) =>
        VolumesAt(state.OtherTargets).Where(volume => !found.ContainsKey((guest.Name!, volume)));

    IEnumerable<Guid> VolumesAt(IEnumerable<string> files) => files.Select(VolumeAt).OfType<Guid>();

    /// <summary>The volume need not be active: a disk is detached when its guest no longer has its top open.</summary>
    Guid? VolumeAt(string file)
    {
        var path = host.Links.Resolve(file);
        var isInDomain = path.Contains($"{host.Membership.ControlArea.Uuid}/images/", StringComparison.Ordinal);
        return host.VolumeAt(file) ?? (isInDomain || host.Links.Contains(file) ? DiskPaths.VolumeAt(path)?.Id : null);
    }

    void Report(string guest, VolumeInfo volume)
    {
        var kind = volume.Slot?.Role == VolumeRole.Shared ? "template" : "snapshot";
        var text = $"guest '{guest}' has opened volume {volume.Uuid}, a {kind}, for writing, as after another program's block commit. "
            + "Stop the guest. That volume and all disks that are based on it may have wrong data; restore them from backups";
        found[(guest, volume.Uuid)] = new WarningReply(WarningReply.Bad, text) { Guest = guest, Volumes = [volume.Name] };
        host.Log.Warn(text);
    }
}
