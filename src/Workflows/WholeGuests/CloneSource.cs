using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>What the clones of one request are made from: a stopped guest, or one of a guest's snapshots.</summary>
/// <param name="Drives">The writable drives, each with its disk and the volume that is copied.</param>
sealed record CloneSource(GuestArchive Archive, IReadOnlyList<(string Target, PlacedDisk Disk, VolumeReply Volume)> Drives)
{
    /// <param name="snapshot">Null for the guest as it is.</param>
    public static async Task<CloneSource> ReadAsync(WorkflowContext context, WholeGuest guest, string? snapshot, PoolDisks pool)
    {
        if (guest.Reply.State is DefinitionReply.Moving or DefinitionReply.Damaged)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not cloned, because another operation on it is incomplete. "
                + $"'spm guest info {Shell.Name(guest.Name)}' shows its state.");
        }
        var source = snapshot is null ? await OfGuestAsync(guest, pool) : await OfSnapshotAsync(context, guest, snapshot, pool);
        return source.Drives is [] ? throw Refusal.Conflict($"guest '{guest.Name}' has no writable disk in the pool.") : source;
    }

    static async Task<CloneSource> OfGuestAsync(WholeGuest guest, PoolDisks pool)
    {
        if (guest.IsRunning)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not cloned, because it is running on '{guest.Reply.Host}'. Shut it down with "
                + $"'spm guest stop {guest.Word}'. Or run 'spm snapshot create --guest {guest.Word} --name base', and add "
                + "--snapshot base.");
        }
        guest.RequireDataInPool("cloned");
        if (guest.Reply is { State: DefinitionReply.Saved, Host: var host })
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not cloned, because it is saved on '{host}', so its disks lack what is in "
                + "its memory. Start it there, and shut it down.");
        }
        return Of(await guest.ReadArchiveAsync(), pool, disk => disk.Top);
    }

    static async Task<CloneSource> OfSnapshotAsync(WorkflowContext context, WholeGuest guest, string name, PoolDisks pool)
    {
        var list = await GuestSnapshotList.ReadAsync(context, guest, pool.Find);
        var snapshot = list.Get(name, list.All(pool));
        if (snapshot.State == GuestSnapshotReply.Incomplete)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not cloned, because some of its disks lack snapshot '{name}'.");
        }
        var archive = await new SnapshotArchive(context, guest).ReadAsync(snapshot, "the clone is made");
        return Of(archive, pool, disk => disk.Neighbors.First(volume => volume.Volume == list.Of(disk, name)!.Volume));
    }

    static CloneSource Of(GuestArchive archive, PoolDisks pool, Func<PlacedDisk, VolumeReply> volumeOf)
    {
        List<(string, PlacedDisk, VolumeReply)> drives = [];
        foreach (var drive in PortableXml.WritableReferences(archive.Definition))
        {
            var disk = pool.Get($"{drive.Id}");
            drives.Add((drive.Target, disk, volumeOf(disk)));
        }
        return new(archive, drives);
    }
}
