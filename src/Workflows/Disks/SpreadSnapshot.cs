using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Workflows.Disks;

/// <summary>H13: gives a guest's disks one snapshot, in whichever domains they are.</summary>
/// <param name="steps">H35: a request id for each disk. If they are given, only the snapshots that they have taken are removed.</param>
sealed class SpreadSnapshot(WorkflowContext context, string name, IReadOnlyList<string>? steps = null)
{
    /// <exception cref="Refusal">A disk has such a snapshot.</exception>
    public void RefuseTakenName(IEnumerable<PlacedDisk> disks)
    {
        if (disks.FirstOrDefault(Has) is { } disk)
        {
            throw Refusal.Conflict($"disk '{disk.Name}' already has a snapshot '{name}'. Choose another name, or delete that snapshot.");
        }
    }

    /// <summary>Call <see cref="TryRemoveAsync"/> if this fails, because some domains may have their part.</summary>
    /// <returns>The first part's task, with the pause of the guest.</returns>
    public async Task<TaskReply> TakeAsync(IReadOnlyList<PlacedDisk> disks, string quiesce)
    {
        var writers = await Task.WhenAll(disks.Select(async disk => (await disk.SnapshotsAsync(context)).Host));
        // A running guest does not have a disk that was added for its next start.
        var parts = disks.Zip(writers).GroupBy(one => (one.First.Domain.Url, Writer: one.Second), one => one.First).ToList();
        var running = parts.FindAll(part => part.Key.Writer is not null);
        var ids = new Queue<string>(steps ?? [.. disks.Select(_ => context.NewId())]);
        List<TaskReply> done = [];
        if (running.Count > 1)
        {
            await using var instant = new SharedInstant(context);
            var tasks = await instant.TakeAsync([.. running.Select(part => (part.Key.Url, $"{part.Key.Writer}",
                new GuestWork.Snapshot(name, quiesce) { Disks = VolumesOf(part), Id = RequestId.UuidOf(ids.Dequeue()) }))]);
            done.AddRange(await Task.WhenAll(tasks.Select(task => task.FollowAsync())));
            parts.RemoveAll(running.Contains);
        }
        foreach (var part in parts)
        {
            var request = new SnapshotDiskRequest(name, quiesce, VolumesOf(part)[1..]) { Request = ids.Dequeue() };
            done.Add(await part.First().RunAsync(context, request));
        }
        return done[0] with { Guest = done.Select(task => task.Guest).FirstOrDefault(guest => guest is not null) };
    }

    /// <summary>Deletes the snapshot from those of the disks that have it now.</summary>
    public async Task RemoveAsync(IEnumerable<string> ids)
    {
        var now = await PoolDisks.ReadAsync(context);
        foreach (var disk in ids.Select(now.Find).OfType<PlacedDisk>().Where(HasOwn))
        {
            await disk.RunAsync(context, new DeleteSnapshotRequest(name));
        }
    }

    /// <summary>Also runs after a cancellation.</summary>
    /// <returns>False if a part may remain.</returns>
    public async Task<bool> TryRemoveAsync(IEnumerable<PlacedDisk> disks)
    {
        try
        {
            await new SpreadSnapshot(context with { Stop = CancellationToken.None }, name, steps)
                .RemoveAsync(disks.Select(disk => disk.Id));
            return true;
        }
        catch (Refusal failed)
        {
            context.Warn($"some disks may keep their part of snapshot '{name}': {failed.Message}");
            return false;
        }
    }

    static string[] VolumesOf(IEnumerable<PlacedDisk> disks) => [.. disks.Select(disk => disk.Top.Volume)];

    bool Has(PlacedDisk disk) => disk.Summary.Snapshots.Any(snapshot => DiskSummary.SnapshotName(snapshot) == name);

    /// <summary>The UUID of the volume above a snapshot follows from the request that has taken it.</summary>
    bool HasOwn(PlacedDisk disk)
    {
        var layers = disk.Summary.Snapshots.Prepend(disk.Top).ToList();
        var at = layers.FindIndex(1, snapshot => DiskSummary.SnapshotName(snapshot) == name);
        return at > 0 && steps?.Any(id => TopsOf(id, layers[at].Volume).Contains(Guid.Parse(layers[at - 1].Volume))) != false;
    }

    Guid?[] TopsOf(string id, string volume) =>
    [
        StoppedSnapshots.TopOf(new VolumeChange.CreateSnapshot(name) { Volume = volume, Request = id }),
        RequestId.OverlayOf(RequestId.OperationOf(RequestId.UuidOf(id)), Guid.Parse(volume)),
    ];
}
