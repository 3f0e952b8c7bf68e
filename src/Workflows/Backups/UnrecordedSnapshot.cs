using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary><c>spm snapshot create --guest</c>: takes one snapshot of a guest's disks, without a record, whether it runs or not.</summary>
/// <param name="url">A node of the domain; null for an offline command, which is refused.</param>
/// <param name="on">The guest's host; null for that of the node.</param>
sealed class UnrecordedSnapshot(WorkflowContext context, string? url, string? on)
{
    /// <summary>Like <see cref="RunAsync"/>, in whichever of the context's domains the guest has disks.</summary>
    public async Task<TaskReply> RunEverywhereAsync(GuestWork.Snapshot work)
    {
        var domains = await GuestDomains.FindAsync(context, work.Guest!, on);
        if (domains.Count < 2)
        {
            return await new UnrecordedSnapshot(context, domains.Select(one => one.Domain.Url).FirstOrDefault(url), on).RunAsync(work);
        }
        var volumes = domains.SelectMany(one => one.Value!).ToHashSet();
        var disks = (await PoolDisks.ReadAsync(context)).All.Where(disk => volumes.Contains(disk.Top.Volume)).ToList();
        var snapshot = new SpreadSnapshot(context, work.Name);
        snapshot.RefuseTakenName(disks);
        try
        {
            return await snapshot.TakeAsync(disks, work.Quiesce);
        }
        catch (Exception failed) when (failed is Refusal or OperationCanceledException)
        {
            await snapshot.TryRemoveAsync(disks);
            throw;
        }
    }

    public async Task<TaskReply> RunAsync(GuestWork.Snapshot work)
    {
        var guest = url is null || work.Disks is [_, ..] ? null : await TryFindAsync(work.Guest!);
        string[] volumes = guest is null ? [] : [.. GuestDomains.WritableVolumesOf(guest)];
        TaskReply done;
        try
        {
            done = await RunningGuest.OnGuestAsync(context, url, work, running => running.FollowAsync(), on);
        }
        catch (Refusal unwatched) when (unwatched.Code == RefusalCode.NotFound && volumes is not [])
        {
            done = await TakeByDisksAsync(volumes, work);
        }
        if (guest?.LocalDisks is { } omitted)
        {
            context.Warn($"the snapshot omits the local disks of guest '{guest.Name}': {string.Join(", ", omitted)}");
        }
        return done;
    }

    /// <summary>This also reaches a guest that runs on another host.</summary>
    async Task<TaskReply> TakeByDisksAsync(string[] volumes, GuestWork.Snapshot work)
    {
        await using var node = context.Connect(url!);
        var request = new SnapshotDiskRequest(work.Name, work.Quiesce, volumes[1..]) { Disk = volumes[0] };
        return await new DiskRunner(context, node).SendAsync(request);
    }

    /// <returns>Null unless libvirt or a record has exactly one such guest, and the user may see it.</returns>
    async Task<GuestUserReply?> TryFindAsync(string name)
    {
        try
        {
            await using var node = await context.Connect(url!).OnAsync(on);
            var disks = DiskSummary.Of(await node.AskAsync(ListVolumesRequest.WithoutSizes));
            var namesakes = (await GuestLookup.ReadAsync(context, node, disks)).Where(guest => guest.Name == name).ToList();
            // The definition of a retired guest may be left beside the record of its successor.
            var registered = namesakes.FindAll(guest => guest.IsRegistered);
            return (registered is [] ? namesakes : registered) is [var only] ? only : null;
        }
        catch (Refusal)
        {
            // A running guest needs no lookup, and any other is reported as not watched.
            return null;
        }
    }
}
