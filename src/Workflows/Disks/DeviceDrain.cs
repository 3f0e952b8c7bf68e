using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Drives a drain: the SPM moves what is read-only, and a temporary snapshot makes a running guest's disk read-only.</summary>
/// <remarks>All state is in the domain, so repeating an interrupted command completes it.</remarks>
sealed class DeviceDrain(WorkflowContext context, NodeClient node, string device)
{
    public const string Kind = "drain-device";

    static readonly TemporarySnapshot Snapshot = new(SnapshotLabel.Drain);

    readonly DiskRunner quiet = new(context with { Progress = new() }, node);

    /// <summary>The disks for which this run attempted a snapshot, with the reason if it failed.</summary>
    readonly Dictionary<string, string?> tried = [];

    /// <exception cref="Refusal">Some volumes remain on the LUN.</exception>
    public async Task RunAsync()
    {
        for (var moved = 0L; ;)
        {
            context.Stop.ThrowIfCancellationRequested();
            var reply = await node.AskAsync(new DrainDeviceRequest(device), null, context.Stop);
            moved += reply.MovedBytes;
            context.Progress.Report((double)moved / Math.Max(1, moved + reply.LeftBytes));
            if (reply.MovedBytes > 0)
            {
                continue;
            }
            await MergeSnapshotsAsync();
            if (reply.Blocked.FirstOrDefault(one => one.IsWritten && !tried.ContainsKey(one.Volume)) is { } written)
            {
                tried[written.Volume] = await TrySnapshotAsync(written.Volume);
                continue;
            }
            if (reply.LeftBytes == 0)
            {
                context.Progress.Change(details => details with { Lun = reply with { MovedBytes = moved } });
                return;
            }
            throw Refusal.Conflict(
                $"{SizeText.Format(reply.LeftBytes)} remain on {reply.Path}. Resolve the following, and repeat the command: "
                + string.Join(' ', reply.Blocked.Select(one => $"{one.Reason} {tried.GetValueOrDefault(one.Volume)}".TrimEnd())));
        }
    }

    public async Task<DrainDeviceReply> CancelAsync()
    {
        // The next batch of a running drain would close the LUN again. Its task may name the LUN differently, so stop them all.
        var tasks = await PoolHosts.TasksAsync(context, node, host => host.DiskTasksAsync());
        foreach (var running in tasks.Where(task => task is { Kind: Kind, HasEnded: false }))
        {
            await node.EndTaskAsync(running.Task);
            context.Note($"stopped the task that was draining {running.Volume}");
        }
        var reply = await node.AskAsync(new DrainDeviceRequest(device, Cancel: true), null, context.Stop);
        await MergeSnapshotsAsync();
        return reply;
    }

    /// <returns>Why the snapshot failed, or null on success.</returns>
    async Task<string?> TrySnapshotAsync(string disk)
    {
        try
        {
            var before = await DiskCatalog.SummaryAsync(node, disk);
            await quiet.ChangeAsync(disk, null, new GuestWork.Snapshot(Snapshot.FreeNameIn(before), "off"),
                stopped: () => throw Refusal.Conflict("No watched guest runs on it: deactivate it."));
            await TemporarySnapshot.LabelAsync(node, before.Top);
            return null;
        }
        catch (Refusal refused)
        {
            return refused.Message;
        }
    }

    /// <summary>Merges the temporary snapshots downwards, which restores each disk's original UUID and format.</summary>
    async Task MergeSnapshotsAsync()
    {
        var disks = DiskSummary.Of(await node.AskAsync(new ListVolumesRequest(), null, context.Stop));
        foreach (var disk in disks.Where(disk => VolumePart.IsTop(disk.Top)))
        {
            Snapshot.NoteUnlabeled(context, disk.Name, disk.Snapshots);
            if (disk.Snapshots.FirstOrDefault(Snapshot.Is) is { } left)
            {
                await quiet.RunAsync(new DeleteSnapshotRequest(DiskSummary.SnapshotName(left)) { Disk = disk.Top.Volume });
            }
        }
    }
}
