using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Deletes a stopped guest: its disks if that is asked for, its definitions on all hosts, and last its record.</summary>
/// <param name="command">The command that completes the deletion.</param>
sealed class GuestDeletion(WorkflowContext context, WholeGuest guest, DeleteGuestRequest request, string command)
{
    public async Task RunAsync()
    {
        guest.RequireStopped("deleted");
        await new GuestHosts(context, guest).CheckAsync(new RecordStep.CheckUndefine(), "deleted");
        if (guest.Reply.State == DefinitionReply.Damaged)
        {
            context.Warn($"the record of guest '{guest.Name}' is damaged, so its disks are unknown, and stay in the pool");
        }
        else
        {
            await guest.ChangeDisksAsync(command, await ChooseDisksAsync(), new DeleteDiskRequest());
        }
        await new GuestHosts(context, guest).UndefineAsync();
        await guest.StepAsync(new RecordStep.Delete());
    }

    /// <summary>H15: also refuses a guest that is saved on some host.</summary>
    async Task<List<PlacedDisk>> ChooseDisksAsync()
    {
        var pool = await PoolDisks.ReadAsync(context);
        // Without its disks, a guest can be deleted although a domain is lost.
        var ids = guest.Reply.Disks;
        List<PlacedDisk> disks = [.. request.Disks ? ids.Select(pool.Find).OfType<PlacedDisk>() : ids.SelectMany(pool.WithId)];
        var users = await OtherUsers.ReadAsync(context, disks.Select(disk => (disk.Domain.Url, disk.Summary)), guest.Reply.Uuid);
        var (chosen, notes) = (new List<PlacedDisk>(), new List<string>());
        foreach (var disk in disks)
        {
            if (request is { Disks: true, Confirmed: { } confirmed } && !confirmed.Contains(disk.Id))
            {
                throw Refusal.Conflict($"guest '{guest.Name}' was not deleted, because it also has disk '{disk.Name}' by now.");
            }
            var user = users.Of(disk.Summary);
            if (user is not null || !request.Disks)
            {
                notes.Add($"disk '{disk.Name}' stays in the pool{(user is null ? "" : $", because guest '{user}' uses it too")}");
                continue;
            }
            chosen.Add(disk.Top.Protected != true ? disk : throw DiskProtection.Refuse(disk.Name, disk.Top.Volume, "cannot be deleted"));
            var prefix = $"{disk.Name}@{SnapshotLabel.Replaced}";
            notes.AddRange(disk.Neighbors.Where(volume => volume.Alias?.StartsWith(prefix, StringComparison.Ordinal) == true).Select(kept =>
                $"the content from before a restore stays in the pool. Delete it with 'spm disk delete {Shell.Name(kept.Alias!)}'"));
        }
        // A repetition completes what was checked before its first disk.
        if (chosen is not [] && request.Force != true && guest.Reply.Unfinished != command)
        {
            await RequireKnownUsersAsync(users);
        }
        chosen = await CheckUnusedAsync(chosen);
        notes.ForEach(context.Note);
        return chosen;
    }

    /// <summary>H34: a disk may have been detached in order to keep it, or given to another guest.</summary>
    async Task RequireKnownUsersAsync(OtherUsers users)
    {
        var gone = await guest.FindGoneHostsAsync();
        var anyway = $"To delete the disks that 'spm guest info {guest.Word}' shows anyway, add --force.";
        if (users.Silent.Except(gone).FirstOrDefault() is { } silent)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not deleted, because '{silent}' does not answer, and may use its disks. "
                + $"Start that host's node, and repeat the command. {anyway}");
        }
        if (guest.UnsavedOn.Except(gone).FirstOrDefault() is { } editor)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not deleted, because its edits on '{editor}' could not be saved, and may "
                + $"have detached a disk. Run 'spm guest register {guest.Word}' there, and repeat the command. {anyway}");
        }
    }

    /// <summary>H33: finds before the first change what the SPM would refuse at a later disk.</summary>
    /// <returns>The disks, first those that the SPM may still refuse, such as one that a dead host has not released.</returns>
    async Task<List<PlacedDisk>> CheckUnusedAsync(List<PlacedDisk> disks)
    {
        List<PlacedDisk> doubtful = [];
        foreach (var disk in disks)
        {
            await using var node = context.Connect(disk.Domain.Url);
            var running = (await node.HostsAsync()).Where(host => host.State == "live").Select(host => (int?)host.HostId).ToList();
            foreach (var layer in OwnLayersOf(disk))
            {
                var now = await context.ReadAsync(disk.Domain.Url, new GetVolumeRequest(layer.Volume));
                if (ActiveHost.Of(now).FirstOrDefault(user => user.HostId is null || running.Contains(user.HostId)) is { } user)
                {
                    guest.RequireDataInPool("deleted");
                    throw Refusal.Conflict($"guest '{guest.Name}' was not deleted, because '{now.Alias ?? now.Volume}' is active on "
                        + $"{user.Describe(withHostId: false)}. Wait for the task that uses it, or run "
                        + $"'spm volume deactivate {Shell.Word(now.Volume)}' there.");
                }
                if (now is not { ActiveOn: [], State: "ready", HalfMerged: not true })
                {
                    doubtful.Add(disk);
                }
            }
        }
        return [.. doubtful.Union(disks)];
    }

    /// <summary>The volumes that go with a disk. Those that another disk is based on, or that are protected, stay.</summary>
    static IEnumerable<VolumeReply> OwnLayersOf(PlacedDisk disk)
    {
        bool IsOwn(VolumeReply layer) => layer is { Protected: not true, Part: VolumePart.Snapshot }
            && disk.Neighbors.Count(volume => volume.Parent == layer.Volume) == 1;

        for (var layer = disk.Top; layer is not null;)
        {
            yield return layer;
            layer = disk.Neighbors.FirstOrDefault(volume => volume.Volume == layer.Parent && IsOwn(volume));
        }
    }
}
