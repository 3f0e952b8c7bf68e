namespace OvirtSpm.Storage.Files;

/// <summary>R54: the image directories that this host has read. Each use first reads which of them the SPM has changed.</summary>
/// <remarks>
/// Nobody announces a guest's writes, so the sizes of the files are those of the last reading. Only one caller at a time reads many
/// directories. The others use what is confirmed, or wait for that caller's result.
/// </remarks>
sealed class FolderCache(FileDomain domain)
{
    /// <summary>A caller that lacks at most this many directories reads them without waiting for a scan.</summary>
    const int Few = 32;

    readonly ChangeCache<SlotChanges, ImageFolder> folders = new(ChangedBetween);
    readonly SemaphoreSlim scanning = new(1);
    TaskCompletionSource nextRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile Catalogue? lastTable;
    long scansStarted;
    (long Number, IReadOnlyList<ImageFolder> Folders) lastScan = (0, []);

    /// <summary>Completes when one more directory has been read.</summary>
    public Task NextRead => Volatile.Read(ref nextRead).Task;

    /// <summary>Reads even the unchanged directories, which reveals the sizes, damage and other programs' changes.</summary>
    /// <remarks>R56: callers that arrive during a scan share the next one.</remarks>
    public async Task<IReadOnlyList<ImageFolder>> ScanAsync(CancellationToken stop)
    {
        var tooEarly = Interlocked.Read(ref scansStarted);
        using var turn = await scanning.EnterAsync(stop);
        if (lastScan.Number <= tooEarly)
        {
            var number = Interlocked.Increment(ref scansStarted);
            var survey = await SurveyAsync();
            lastScan = (number, await CompleteAsync(survey with { Unchanged = [] }, stop));
        }
        return lastScan.Folders;
    }

    /// <summary>The volumes of all directories, of which only the changed ones are read. The caller must not change the table.</summary>
    public async Task<FileTable> ReadAsync()
    {
        var (read, last) = (await ReadChangedAsync(), lastTable);
        if (last is not null && last.Folders.Count == read.Count && last.Folders.Zip(read).All(pair => IsSame(pair.First, pair.Second)))
        {
            return last.Table;
        }
        var table = new FileTable(FileCatalogue.Read(domain.Uuid, read));
        lastTable = new Catalogue(read, table);
        return table;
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

    async Task<IReadOnlyList<ImageFolder>> ReadChangedAsync()
    {
        var survey = await SurveyAsync();
        if (survey.Names.Count - survey.Unchanged.Count <= Few)
        {
            return await CompleteAsync(survey, CancellationToken.None);
        }
        if (survey.Changes is null)
        {
            // Nothing can be kept, so all that callers can share is a scan.
            return await ScanAsync(CancellationToken.None);
        }
        using var turn = await scanning.EnterAsync();
        // The caller before this one may have filled the cache.
        return await CompleteAsync(await SurveyAsync(), CancellationToken.None);
    }

    async Task<Survey> SurveyAsync()
    {
        var changes = await ReadChangesAsync();
        var names = await domain.Storage.FolderNamesAsync();
        var images = names.Where(FileCatalogue.IsUuid).Select(Guid.Parse).ToHashSet();
        return new Survey(changes, names, [.. folders.Confirm(changes, images).Values]);
    }

    async Task<IReadOnlyList<ImageFolder>> CompleteAsync(Survey survey, CancellationToken stop)
    {
        var read = await domain.Storage.ReadFoldersAsync(survey.Names.Except(survey.Unchanged.Select(folder => folder.Name)), Keep, stop);
        return [.. survey.Unchanged.Concat(read).OrderBy(folder => folder.Name, StringComparer.Ordinal)];

        void Keep(ImageFolder folder)
        {
            if (FileCatalogue.IsUuid(folder.Name))
            {
                folders.Keep(survey.Changes, Guid.Parse(folder.Name), folder);
            }
            Interlocked.Exchange(ref nextRead, new(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
        }
    }

    /// <summary>A concurrent caller may have confirmed a directory at a later count than this one has read. That loses nothing.</summary>
    static IReadOnlySet<int>? ChangedBetween(SlotChanges kept, SlotChanges now) =>
        kept.Epoch == now.Epoch && kept.Count > now.Count ? kept.Since(kept) : now.Since(kept);

    static bool IsSame(ImageFolder one, ImageFolder other) => ReferenceEquals(one, other)
        || (one.Name == other.Name && one.Entries.Count == other.Entries.Count
            && one.Entries.Zip(other.Entries).All(pair => IsSame(pair.First, pair.Second)));

    static bool IsSame(ImageEntry one, ImageEntry other) =>
        one with { Text = default } == other with { Text = default } && one.Text.Span.SequenceEqual(other.Text.Span);

    /// <param name="Changes">The announcements, which were read first.</param>
    sealed record Survey(SlotChanges? Changes, List<string> Names, List<ImageFolder> Unchanged);

    sealed record Catalogue(IReadOnlyList<ImageFolder> Folders, FileTable Table);
}
