namespace OvirtSpm.Storage.Files;

/// <summary>R54: the image directories that this host has read. Each use first reads which of them the SPM has changed.</summary>
/// <remarks>Nobody announces a guest's writes, so the sizes of the files are those of the last reading.</remarks>
sealed class FolderCache(FileDomain domain)
{
    readonly ChangeCache<SlotChanges, ImageFolder> folders = new((earlier, later) => later.Since(earlier));

    /// <param name="rereadAll">Reads even the unchanged directories, which reveals the sizes, damage and other programs' changes.</param>
    public async Task<IReadOnlyList<ImageFolder>> ReadAsync(bool rereadAll)
    {
        var changes = await ReadChangesAsync();
        var names = await domain.Storage.FolderNamesAsync();
        var images = names.Where(FileCatalogue.IsUuid).Select(Guid.Parse).ToHashSet();
        var unchanged = folders.Confirm(rereadAll ? null : changes, images).Values;
        var read = await domain.Storage.ReadFoldersAsync(names.Except(unchanged.Select(folder => folder.Name)));
        foreach (var folder in read.Where(folder => FileCatalogue.IsUuid(folder.Name)))
        {
            folders.Keep(changes, Guid.Parse(folder.Name), folder);
        }
        return [.. unchanged.Concat(read).OrderBy(folder => folder.Name, StringComparer.Ordinal)];
    }

    /// <summary>Has the next use read these volumes again.</summary>
    public void Forget(IEnumerable<FileVolume> volumes)
    {
        // A template's other directories have only links to its files.
        foreach (var volume in volumes)
        {
            folders.Forget(Guid.Parse(volume.Folders[0]));
        }
    }

    /// <returns>Null if the last SPM announces no changes.</returns>
    async Task<SlotChanges?> ReadChangesAsync()
    {
        var changes = await domain.Announcements.ReadAsync();
        if (changes is null || await domain.Share.ReadAsync(DomainFiles.Settings) is not { } text)
        {
            return null;
        }
        return PoolSettings.TryParse(text, out var settings, out _) && settings.Pool.Epoch == changes.Epoch ? changes : null;
    }
}
