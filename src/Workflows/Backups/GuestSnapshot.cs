using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary><c>spm snapshot create --guest</c>: takes one snapshot of a guest's disks in a domain, whether it runs or not.</summary>
/// <param name="url">A node of the domain; null for an offline command, which is refused.</param>
/// <param name="on">The guest's host; null for that of the node.</param>
sealed class GuestSnapshot(WorkflowContext context, string? url, string? on)
{
    public static IEnumerable<string> WritableVolumesOf(GuestUserReply guest) =>
        guest.Disks.Where(disk => !disk.ReadOnly).Select(disk => disk.Volume).OfType<string>().Distinct();

    public async Task<TaskReply> RunAsync(GuestWork.Snapshot work)
    {
        var guest = url is null || work.Disks is [_, ..] ? null : await TryFindAsync(work.Guest!);
        TaskReply done;
        try
        {
            done = await RunningGuest.OnGuestAsync(context, url, work, running => running.FollowAsync(), on);
        }
        catch (Refusal unwatched) when (unwatched.Code == RefusalCode.NotFound && guest is not null && WritableVolumesOf(guest).Any())
        {
            done = await TakeByDisksAsync([.. WritableVolumesOf(guest)], work);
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
