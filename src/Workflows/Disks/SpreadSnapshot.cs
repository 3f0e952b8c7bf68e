namespace OvirtSpm.Workflows.Disks;

/// <summary>H13: gives a guest's disks one snapshot, in whichever domains they are.</summary>
sealed class SpreadSnapshot(WorkflowContext context, string name)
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
        List<TaskReply> done = [];
        if (running.Count > 1)
        {
            await using var instant = new SharedInstant(context);
            var work = new GuestWork.Snapshot(name, quiesce);
            var tasks = await instant.TakeAsync(
                [.. running.Select(part => (part.Key.Url, $"{part.Key.Writer}", work with { Disks = VolumesOf(part) }))]);
            done.AddRange(await Task.WhenAll(tasks.Select(task => task.FollowAsync())));
            parts.RemoveAll(running.Contains);
        }
        foreach (var part in parts)
        {
            done.Add(await part.First().RunAsync(context, new SnapshotDiskRequest(name, quiesce, VolumesOf(part)[1..])));
        }
        return done[0] with { Guest = done.Select(task => task.Guest).FirstOrDefault(guest => guest is not null) };
    }

    /// <summary>Deletes the snapshot from those of the disks that have it now.</summary>
    public async Task RemoveAsync(IEnumerable<string> ids)
    {
        var now = await PoolDisks.ReadAsync(context);
        foreach (var disk in ids.Select(now.Find).OfType<PlacedDisk>().Where(Has))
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
            await new SpreadSnapshot(context with { Stop = CancellationToken.None }, name).RemoveAsync(disks.Select(disk => disk.Id));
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
}
