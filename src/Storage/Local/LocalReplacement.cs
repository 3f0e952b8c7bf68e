using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Gives an inactive disk new content. It keeps its UUID and its notes, and the former content becomes a new volume.</summary>
/// <remarks>The switch is one atomic step. A crash before it leaves the disk unchanged, at most with a copy beside it.</remarks>
sealed class LocalReplacement(ILocalStore store, LocalSpace space, LocalContents contents, VolumeLocks locks, TimeProvider clock)
{
    /// <param name="retiredUuid">The UUID for the former content.</param>
    /// <param name="check">Rejects an alias or description that cannot be stored.</param>
    public async Task<StoredVolume> RunAsync(
        Guid uuid, Guid retiredUuid, long sizeBytes, ImageOrigin content, Action<VolumeNotes> check, IProgress<double> progress,
        CancellationToken stop)
    {
        using var locked = locks.Take([uuid, retiredUuid]);
        if (await store.FindAsync(retiredUuid) is not null)
        {
            throw Refusal.Conflict($"volume {retiredUuid} already exists. Choose another uuid.");
        }
        var disk = await ReplaceableAsync(uuid);
        var notes = disk.Notes with { SizeBytes = sizeBytes, IsLinked = false, Edition = null };
        var retired = new VolumeNotes(retiredUuid, VolumeContent.Disk, disk.Notes.SizeBytes)
        {
            Alias = $"{disk.Notes.Alias ?? disk.Name}@{SnapshotLabel.Replaced}{$"{retiredUuid}"[..8]}",
            Created = clock.GetUtcNow(), Origin = disk.Notes.Origin, IsRetired = true,
        };
        check(retired);
        var moreBytes = sizeBytes + LocalSpace.Promised(disk with { Notes = retired }) - LocalSpace.Promised(disk);
        using var promised = await space.PromiseAsync(
            notes.IsWhole ? sizeBytes : 0, Math.Max(0, moreBytes), $"volume {LocalDescription.Called(notes)} was not replaced");

        await using var former = disk.IsThere ? await store.SnapshotAsync(disk, retired) : null;
        await using var draft = await store.CreateAsync(notes, progress, stop);
        await space.FillAboveReserveAsync(token => contents.FillAsync(draft, notes, content, progress, token), clock, stop);
        stop.ThrowIfCancellationRequested();
        // A program can open the disk by its path without activating it.
        await ReplaceableAsync(uuid);
        if (former is not null)
        {
            await former.PublishAsync();
        }
        return await draft.PublishAsync();
    }

    async Task<StoredVolume> ReplaceableAsync(Guid uuid)
    {
        var disk = await store.FindAsync(uuid) ?? throw Refusal.NotFound($"volume {uuid} was deleted meanwhile.");
        var name = LocalDescription.Called(disk.Notes);
        if (disk.Notes.IsTemplate || disk.Notes.Content != VolumeContent.Disk)
        {
            throw Refusal.Conflict($"{name} cannot be replaced: it is not a guest's disk. Restore the backup as a new disk.");
        }
        DiskProtection.Check(LocalDescription.InfoOf(disk, store.Uuid), "cannot be replaced");
        if (disk.Use != VolumeUse.None)
        {
            throw Refusal.Conflict($"{name} is active. Shut its guest down, and deactivate it first.");
        }
        if (disk.IsThere && await store.FindUserAsync(disk) is { } user)
        {
            throw Refusal.Conflict($"volume {name} is in use by {user}. Stop that first.");
        }
        return disk;
    }
}
