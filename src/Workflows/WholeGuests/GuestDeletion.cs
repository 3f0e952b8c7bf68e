using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Deletes a stopped guest: its disks if that is asked for, its definitions on all hosts, and last its record.</summary>
sealed class GuestDeletion(WorkflowContext context, WholeGuest guest, DeleteGuestRequest request)
{
    public async Task RunAsync()
    {
        guest.RequireStopped("deleted");
        if (guest.Reply.State == DefinitionReply.Damaged)
        {
            context.Warn($"the record of guest '{guest.Name}' is damaged, so its disks are unknown, and stay in the pool");
        }
        else
        {
            var command = $"spm guest delete {guest.Word}{(request.Disks ? " --disks" : "")}";
            await guest.ChangeDisksAsync(command, await guest.FindHostAsync(), await ChooseDisksAsync(), new DeleteDiskRequest());
        }
        await UndefineEverywhereAsync();
        await guest.StepAsync(new(RecordAction.Delete));
    }

    /// <summary>H15: also refuses a guest that is saved on some host.</summary>
    async Task<List<PlacedDisk>> ChooseDisksAsync()
    {
        var pool = await PoolDisks.ReadAsync(context);
        // Without its disks, a guest can be deleted although a domain is lost.
        var disks = request.Disks ? guest.Reply.Disks.Select(pool.Find).OfType<PlacedDisk>() : guest.Reply.Disks.SelectMany(pool.WithId);
        var (chosen, notes) = (new List<PlacedDisk>(), new List<string>());
        foreach (var disk in disks)
        {
            if (request is { Disks: true, Confirmed: { } confirmed } && !confirmed.Contains(disk.Id))
            {
                throw Refusal.Conflict($"guest '{guest.Name}' was not deleted, because it also has disk '{disk.Name}' by now.");
            }
            var user = await guest.FindOtherUserAsync(disk);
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
        notes.ForEach(context.Note);
        return chosen;
    }

    async Task UndefineEverywhereAsync()
    {
        var hosts = (await guest.AskAsync(null, node => node.HostsAsync())).Where(host => host.Url is [_, ..])
            .ToLookup(PoolHosts.MayAnswer, host => host.Name);
        var (silent, refusals) = (hosts[false].Except(hosts[true]).ToList(), new List<Refusal>());
        async Task<IReadOnlyList<DefinitionReply>> UndefineAsync(NodeClient node) =>
            [(await node.RecordStepAsync($"{guest.Reply.Uuid}", new(RecordAction.Undefine))).Record.Guest];

        var replies = await PoolHosts.CollectAsync(context.ConnectAsNode, guest.Url, hosts[true], UndefineAsync, (host, failed) =>
        {
            if (failed.Code == RefusalCode.Conflict)
            {
                refusals.Add(Refusal.Conflict($"on '{host}', {failed.Message} Then repeat the command."));
            }
            // A host that lacks the guest's domain has never had the guest.
            else if (failed.Reason != GuestRequest.NotRegistered)
            {
                silent.Add(host);
            }
        });
        replies.ForEach(guest.Report);
        if (refusals is [var first, ..])
        {
            throw first;
        }
        if (silent is not [])
        {
            context.Warn($"no answer came from {string.Join(", ", silent.Select(host => $"'{host}'"))}. If libvirt has the guest there, "
                + $"remove it with {Advice.Undefine($"{guest.Reply.Uuid}")}");
        }
    }
}
