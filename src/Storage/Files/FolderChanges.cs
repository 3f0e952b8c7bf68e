namespace OvirtSpm.Storage.Files;

/// <summary>R54: the SPM announces each image directory before it changes that directory.</summary>
sealed class FolderChanges(FileDomain domain, ulong epoch)
{
    readonly SemaphoreSlim moving = new(1);
    SlotChanges? changes;

    /// <summary>Call this once no former SPM can rename anything. A term that does not call it announces nothing.</summary>
    public Task BeginAsync() => WriteAsync(new SlotChanges(domain.Superblock.Pool, epoch, Count: 0, Recent: []));

    /// <summary>Runs one rename at a time, because readers take all but the newest announced change to be complete.</summary>
    public async Task<MoveOutcome> MoveAsync(string from, string to)
    {
        if (changes is null || (ImageOf(from) ?? ImageOf(to)) is not { } image)
        {
            return await domain.Share.MoveAsync(from, to);
        }
        using var turn = await moving.EnterAsync();
        // R57: after a revert, this announcement would overwrite the evidence. The read stops the writes instead.
        await domain.Announcements.ReadAsync();
        await WriteAsync(changes.With(SlotChanges.KeyOf(image)));
        return await domain.Share.MoveAsync(from, to);
    }

    static Guid? ImageOf(string path) =>
        path.Split('/') is [DomainFiles.Images, var folder, ..] && Guid.TryParse(folder, out var image) ? image : null;

    async Task WriteAsync(SlotChanges next)
    {
        var sector = new byte[domain.SectorSize];
        next.Format(sector);
        changes = next;
        await domain.Spm.WriteAsync(SpmLayout.SlotChangesOffsetBytes, sector);
        domain.Announcements.Observe(next);
    }
}
