using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>H33: gives a stopped guest the disks, definition and firmware state of a snapshot.</summary>
/// <remarks>The record blocks starts meanwhile, so a repetition may revert each disk again.</remarks>
/// <param name="command">The command that completes the revert.</param>
sealed class GuestRevert(WorkflowContext context, WholeGuest guest, RevertGuestRequest request, string command)
{
    readonly string name = request.Snapshot.Trim();

    public async Task<DefinitionReply> RunAsync()
    {
        guest.RequireStopped("reverted");
        guest.RequireDataInPool("reverted");
        var pool = await PoolDisks.ReadAsync(context);
        var list = await GuestSnapshotList.ReadAsync(context, guest, pool.Find, withInternal: request.DropInternalSnapshots != true);
        var snapshot = list.Get(name, list.All(pool));
        if (snapshot.State == GuestSnapshotReply.Incomplete)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not reverted, because some of its disks lack snapshot '{name}'. "
                + "'spm snapshot revert DISK SNAPSHOT' reverts a single disk.");
        }
        var users = await OtherUsers.ReadAsync(context, snapshot.Disks.Select(disk => (disk.Domain.Url, disk.Summary)), guest.Reply.Uuid);
        foreach (var disk in snapshot.Disks)
        {
            Check(disk, list.Chains[disk], users);
        }
        var archive = await new SnapshotArchive(context, guest).ReadAsync(snapshot, "the guest is reverted");
        await guest.ChangeDisksAsync(command, snapshot.Disks, new RevertDiskRequest(name, request.DropInternalSnapshots));
        await DropLostEntriesAsync(list, snapshot);
        var end = new DefinitionStep.EndRollback($"{guest.Reply.Uuid}", archive.Format()) { Attempt = guest.Attempt };
        var after = (await guest.Own.StepAsync(end))!;
        guest.Report(after, archive.Definition);
        if (!snapshot.HasEntry)
        {
            context.Warn($"snapshot '{name}' has only disks, so the guest keeps its definition, UEFI variables and TPM");
        }
        foreach (var id in guest.Reply.Disks.Except(after.Disks))
        {
            context.Note($"disk '{pool.Find(id)?.Name ?? id}' was added after the snapshot, so it is detached, and stays in the pool");
        }
        await guest.TryDefineAsync(after.Uuid);
        return after;
    }

    /// <summary>Finds before the first change what the SPM would refuse at a later disk.</summary>
    void Check(PlacedDisk disk, SnapshotsReply chain, OtherUsers users)
    {
        if (disk.Top.Protected == true)
        {
            throw DiskProtection.Refuse(disk.Name, disk.Top.Volume, "cannot be reverted");
        }
        if (users.Of(disk.Summary) is { } user)
        {
            throw Refusal.Conflict($"disk '{disk.Name}' cannot be reverted, because guest '{user}' uses it too. Detach it there first.");
        }
        var newer = chain.Snapshots.TakeWhile(one => one.Name != name).ToList();
        if (newer.Find(one => disk.Neighbors.Count(volume => volume.Parent == one.Volume) > 1) is { } shared)
        {
            throw Refusal.Conflict($"disk '{disk.Name}' cannot be reverted, because another disk was created from its newer snapshot "
                + $"'{shared.Name}'. Delete that disk first.");
        }
        // Another guest may have used the disk in between.
        if (!guest.Reply.Disks.Contains(disk.Id) && newer.Find(one => !IsOwn(one.Name, disk)) is { } foreign)
        {
            throw Refusal.Conflict($"disk '{disk.Name}' cannot be reverted, because it was detached, and has got snapshot '{foreign.Name}' "
                + $"since. To give that up, run 'spm snapshot delete {Shell.Names(disk.Name, foreign.Name)}'.");
        }
        var lost = newer.Select(one => one.Volume).Append(chain.Volume);
        InternalSnapshots.RefuseLoss((chain.Internal ?? []).IntersectBy(lost, layer => layer.Volume), "the guest was not reverted");
    }

    bool IsOwn(string snapshot, PlacedDisk disk) =>
        guest.Record.Snapshots.Any(entry => entry.Name == snapshot && entry.Disks?.ContainsKey(disk.Id) == true);

    /// <summary>The reverts have deleted the newer snapshots. A disk that was added since keeps its own.</summary>
    async Task DropLostEntriesAsync(GuestSnapshotList before, FoundSnapshot snapshot)
    {
        var reverted = snapshot.Disks.Select(disk => disk.Id).ToHashSet();
        foreach (var entry in guest.Record.Snapshots.Where(entry => entry.Disks?.Keys.Any(reverted.Contains) != false))
        {
            var kept = before.Get(entry.Name).Disks.Where(disk => reverted.Contains(disk.Id))
                .SelectMany(disk => before.Chains[disk].Snapshots.SkipWhile(one => one.Name != name));
            if (!kept.Any(one => one.Name == entry.Name))
            {
                await guest.StepAsync(new RecordStep.DropSnapshot(entry.Name));
            }
        }
    }
}
