namespace OvirtSpm.Walk.Operations;

/// <summary>Snapshots and merges, of running and stopped disks.</summary>
static class ChainOperations
{
    public static Operation[] All =>
    [
        new("snapshot", disk => disk is { IsWritable: true, Snapshots.Count: < 3 }, Snapshot) { After = "delete-snapshot", Weight = 9 },
        new("delete-snapshot", HasSnapshot, DeleteSnapshot) { After = "snapshot" },
        new("revert", disk => disk.IsStopped && HasSnapshot(disk), Revert) { After = "snapshot" },
        new("merge", HasSnapshot, (user, disk) => Merge(user, disk, "volume merge", 1)) { After = "snapshot", Locks = ["chains"] },
        new("collapse", disk => HasSnapshot(disk) && disk.Template is null,
            (user, disk) => Merge(user, disk, "volume collapse", disk.Snapshots.Count)) { After = "snapshot", Locks = ["chains"] },
        new("overlay", disk => disk.IsStopped, Overlay) { Weight = 2 },
        new("compact", disk => disk.IsThin, Compact) { Scope = Scope.SharedDisk },
    ];

    static bool HasSnapshot(Disk disk) => disk.Snapshots is not [];

    static bool IsGone(Operator user, Disk disk, string snapshot) => user.Find(disk.Domain, $"{disk.Name}@{snapshot}") is null;

    static void Snapshot(Operator user, Disk disk)
    {
        var name = $"s{user.Seed}";
        disk.Snapshots.Add(disk.Record(name, () => user.Finish($"snapshot create {disk} --name {name}",
            () => user.IsReady(disk.Domain, $"{disk.Name}@{name}") && user.IsReady(disk.Domain, disk.Name))));
    }

    static void DeleteSnapshot(Operator user, Disk disk)
    {
        // QEMU before 8.2 cannot pull into subclusters.
        var pull = user.Pool.Layout.Subclusters ? "" : "--pull";
        var (snapshot, live) = (user.Random.Pick(disk.Snapshots), $"{user.Maybe(pull)} {user.Maybe("--speed 16M")}");
        disk.Extended = null;
        user.Finish(() => $"snapshot delete {disk} {snapshot.Name} {(disk.IsRunning ? live : "")}",
            () => IsGone(user, disk, snapshot.Name));
        disk.Snapshots.Remove(snapshot);
    }

    static void Revert(Operator user, Disk disk)
    {
        var index = user.Random.Next(disk.Snapshots.Count);
        user.Finish($"snapshot revert {disk} {disk.Snapshots[index].Name} --yes");
        disk.Change(_ => disk.Snapshots[index].Content);
        disk.Snapshots.RemoveRange(index + 1, disk.Snapshots.Count - index - 1);
    }

    static void Merge(Operator user, Disk disk, string command, int count)
    {
        // Repeated by name, a merge could take the next snapshot too.
        var top = count == disk.Snapshots.Count && disk.Template is null ? disk.Name : disk.Top!.Uuid;
        user.Finish($"{command} {top} --domain {disk.Domain}", () => IsGone(user, disk, disk.Snapshots[^count].Name));
        disk.Snapshots.RemoveRange(disk.Snapshots.Count - count, count);
    }

    static void Overlay(Operator user, Disk disk)
    {
        var uuid = $"{Guid.NewGuid()}";
        disk.Extended = null;
        user.Finish($"volume create --parent {disk} --uuid {uuid}");
        user.Finish($"volume merge {uuid} --domain {disk.Domain}", () => user.Volumes(disk.Domain).All(volume => volume.Uuid != uuid));
    }

    static void Compact(Operator user, Disk disk) => Compact(user, disk, $"volume compact {disk} {user.Maybe("--speed 16M")}");

    /// <summary>A failure can come between the snapshot and its label. The next attempt then advises deleting that snapshot.</summary>
    public static void Compact(Operator user, Disk disk, string command) => Retry.Run($"compact {disk.Name}", () =>
    {
        var refused = Retry.Try(() => user.Spm(command));
        if (refused?.Message.Contains("not marked as temporary", StringComparison.Ordinal) == true)
        {
            user.Spm($"snapshot delete {disk} spm-compact");
        }
        Retry.Unless(refused is null, $"{refused?.Message}");
    });
}
