using OvirtSpm.Formats.Volume;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Disks;

/// <summary>Drives a drain: the SPM moves what is read-only, and a temporary snapshot makes a running guest's disk read-only.</summary>
/// <remarks>All state is in the domain, so repeating an interrupted command completes it.</remarks>
sealed class DeviceDrain(NodeClient node, string device, CancellationToken stop)
{
    public const string Kind = "drain-device";

    static readonly TemporarySnapshot Snapshot = new(SnapshotLabel.Drain);

    /// <summary>The disks for which this run attempted a snapshot, with the reason if it failed.</summary>
    readonly Dictionary<string, string?> tried = [];

    /// <exception cref="Refusal">Some volumes remain on the LUN.</exception>
    public async Task RunAsync(DiskProgress progress)
    {
        for (var moved = 0L; ;)
        {
            stop.ThrowIfCancellationRequested();
            var reply = await EarlierSpm.AskAsync(node, new DrainDeviceRequest(device), stop);
            moved += reply.MovedBytes;
            progress.Report((double)moved / Math.Max(1, moved + reply.LeftBytes));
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
                progress.Change(details => details with { Lun = reply with { MovedBytes = moved } });
                return;
            }
            throw Refusal.Conflict(
                $"{SizeText.Format(reply.LeftBytes)} remain on {reply.Path}. Resolve the following, and repeat the command: "
                + string.Join(' ', reply.Blocked.Select(one => $"{one.Reason} {tried.GetValueOrDefault(one.Volume)}".TrimEnd())));
        }
    }

    public async Task<DrainDeviceReply> CancelAsync(Action<string> note)
    {
        // The next batch of a running drain would close the LUN again. Its task may name the LUN differently, so stop them all.
        var tasks = await PoolHosts.TasksAsync(node, host => host.DiskTasksAsync());
        foreach (var running in tasks.Where(task => task is { Kind: Kind, HasEnded: false }))
        {
            await node.EndTaskAsync(running.Task);
            note($"stopped the task that was draining {running.Volume}");
        }
        var reply = await EarlierSpm.AskAsync(node, new DrainDeviceRequest(device, Cancel: true), stop);
        await MergeSnapshotsAsync();
        return reply;
    }

    /// <returns>Why the snapshot failed, or null on success.</returns>
    async Task<string?> TrySnapshotAsync(string disk)
    {
        try
        {
            var before = await new DiskCatalog(node).SummaryAsync(disk);
            if (!await TryRunAsync(new GuestWork.Snapshot(Snapshot.FreeNameIn(before), "off") { Disks = [disk] }))
            {
                return "No watched guest runs on it: deactivate it.";
            }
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
        var disks = DiskSummary.Of(await node.AskAsync(new ListVolumesRequest(), null, stop)).Where(disk => VolumePart.IsTop(disk.Top));
        foreach (var disk in disks)
        {
            if (disk.Snapshots.Where(Snapshot.Is).Select(DiskSummary.SnapshotName).FirstOrDefault() is { } name
                && !await TryRunAsync(new GuestWork.Merge(name) { Disks = [disk.Top.Volume] }))
            {
                await node.AskAsync(new VolumeChange.DeleteSnapshot(name) { Volume = disk.Top.Volume }, null, stop);
            }
        }
    }

    async Task<bool> TryRunAsync(GuestWork work)
    {
        await using var running = await RunningGuest.TryBeginAsync(node.Address, work);
        await (running?.FollowAsync(_ => false, null, stop) ?? Task.CompletedTask);
        return running is not null;
    }
}
