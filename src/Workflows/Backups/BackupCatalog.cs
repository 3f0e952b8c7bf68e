using System.IO.Enumeration;
using System.Text.RegularExpressions;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The backups in <c>DIRECTORY/CHECKPOINT/</c>, and their chains. The manifests are the only index.</summary>
sealed partial class BackupCatalog
{
    const int ShortestPrefix = 8;

    readonly List<StoredBackup> backups;
    readonly ILookup<(BackedUpDisk, string), StoredBackup> byDisk;
    readonly ILookup<(string, string), StoredBackup> byImage;
    readonly ILookup<string, DateTimeOffset?> takenByFolder;
    readonly Cache cache;

    /// <param name="images">Reads only the backups of these images; null for all.</param>
    /// <param name="namedFolder">A checkpoint's folder that the user has named, which may therefore be any link.</param>
    public BackupCatalog(string directory, Func<string, IImageFile> open, IReadOnlyList<string>? images = null, string? namedFolder = null)
        : this(new Cache(directory, open, namedFolder), images, known: null)
    {
    }

    /// <summary>A catalog of backups that need not exist as files, for decisions that depend only on their manifests.</summary>
    public BackupCatalog(IEnumerable<StoredBackup> known) : this(new Cache("", PlainFile.OpenImage), images: null, known)
    {
    }

    BackupCatalog(Cache cache, IReadOnlyList<string>? images, IEnumerable<StoredBackup>? known)
    {
        this.cache = cache;
        backups =
        [
            .. (known ?? Read(images)).GroupBy(one => (one.Manifest.Image, one.Series)).Select(BackupOrder.NewestFirst)
                .SelectMany(series => series.Select(one => one with { Disk = series[0].Disk }))
                .GroupBy(one => one.Disk).SelectMany(BackupOrder.NewestFirst),
        ];
        byDisk = backups.ToLookup(one => (one.Disk, one.Manifest.Id));
        byImage = backups.ToLookup(one => (one.Manifest.Image, one.Manifest.Id));
        takenByFolder = backups.ToLookup(one => one.Folder, one => (DateTimeOffset?)one.Manifest.Taken);
    }

    public string Location => cache.Location;

    /// <summary>The files of all guests' archives.</summary>
    public List<string> ArchiveFiles { get; } = [];

    /// <summary>All backups, grouped by disk, each disk's newest first.</summary>
    public IReadOnlyList<StoredBackup> All => backups;

    /// <summary>The files whose manifest is missing or damaged, and the folders that cannot be read, with the reason.</summary>
    public Dictionary<string, string> Unreadable { get; } = [];

    public List<BrokenLink> BrokenLinks => cache.Listing.BrokenLinks;

    /// <summary>Whether a later backup that cannot be read may be a manual increment of this one.</summary>
    public bool MayBeBaseOfUnreadable(StoredBackup backup) => Unreadable.Keys.Any(path =>
        (cache.Listing.Denied.Contains(path) || BrokenLinks.Exists(link => link.Location == path) || IsOf(path, backup.Manifest.Image))
        && File.GetLastWriteTimeUtc(path) >= File.GetLastWriteTimeUtc(backup.File));

    /// <summary>Call this before choosing the newest backup.</summary>
    public void RefuseDeniedFolders()
    {
        if (cache.Listing.Denied.Min is { } folder)
        {
            throw Refusal.Conflict($"{Unreadable[folder]} Run the command as its owner, or select a backup with --checkpoint.");
        }
    }

    /// <summary>Call this after choosing the newest backup.</summary>
    public void RefuseHiddenSuccessors(BackupManifest newest)
    {
        if (BrokenLinks.Find(link => link.MayHideNewerThan(newest, this)) is { } broken)
        {
            throw Refusal.Conflict($"{broken.Location} may be a newer checkpoint than '{newest.Checkpoint}', but it is a broken link. "
                + $"Mount {broken.Target}, remove the link, or select a backup with --checkpoint.");
        }
    }

    /// <returns>Why a checkpoint's folder, or a file in it, cannot be read; null if nothing is known against it.</returns>
    public string? ProblemOfFolder(string checkpoint)
    {
        var folder = Path.Combine(Location, checkpoint);
        return Unreadable.FirstOrDefault(one => one.Key == folder || Path.GetDirectoryName(one.Key) == folder).Value;
    }

    /// <summary>The name of the folder that a checkpoint's name stands for, which differs for a link such as <c>latest</c>.</summary>
    public string FolderNameOf(string checkpoint) => cache.Listing.AliasTargetOf(Path.Combine(Location, checkpoint)) ?? checkpoint;

    /// <summary>The nearest folder above a file that the user has named.</summary>
    public string RootOf(string file) => Path.GetDirectoryName(file) == cache.NamedFolder ? cache.NamedFolder! : Location;

    /// <summary>The directory as it is now. What was verified is not read again.</summary>
    /// <param name="images">Reads only the backups of these images; null for all.</param>
    public BackupCatalog Reread(IReadOnlyList<string>? images) => new(cache, images, known: null);

    /// <inheritdoc cref="BackupListing.Forget"/>
    public void NoteChange(string folder) => cache.Listing.Forget(folder);

    /// <inheritdoc cref="ArchiveFolder.ReadIndex"/>
    public StoredArchive? IndexOf(string archive)
    {
        if (!cache.Archives.TryGetValue(archive, out var index))
        {
            index = cache.Archives[archive] = ArchiveFolder.ReadIndex(RootOf(archive), archive);
        }
        return index;
    }

    /// <summary>More than one if the user has copied a folder.</summary>
    public IEnumerable<StoredBackup> WithId(string image, string id) => byImage[(image, id)];

    /// <returns>The time of the newest backup in a checkpoint's folder; null if it has none.</returns>
    public DateTimeOffset? LastTakenIn(string folder) => takenByFolder[folder].Max();

    /// <summary>Removes the partial files of killed runs, whose checkpoint names are never used again.</summary>
    public void RemoveLeftovers()
    {
        const string Prefix = ".*-????????.qcow2.", Suffix = ".part";
        var parts = cache.Listing.Read().Where(entry =>
            entry.IsFolder && FileSystemName.MatchesSimpleExpression($"{Prefix}*{Suffix}", Path.GetFileName(entry.Path)));
        var byFolder = parts.Select(part => part.Path).GroupBy(part => Path.GetDirectoryName(part)!);
        foreach (var inFolder in byFolder.Where(inFolder => !IsLinkedFolder(Location, inFolder.First())).ToList())
        {
            var published = inFolder.Where(part => !PlainFile.Exists(Path.Combine(part, ExportTarget.TemporaryName))).ToList();
            ScratchDirectory.RemoveLeftovers(inFolder.Key, Prefix, Suffix);
            // A run removes its directory after it has written the manifest, so these files never were backups.
            var files = published.Where(part => !PlainFile.Exists(part)).Select(ExportTarget.TargetOf);
            foreach (var orphan in files.Where(file => File.Exists(file) && !PlainFile.Exists(BackupManifest.PathOf(file))))
            {
                File.Delete(orphan);
                NoteChange(inFolder.Key);
            }
            BackupPruning.RemoveIfEmpty(inFolder.Key);
        }
    }

    /// <summary>The directory itself may be a link, because the user has named it.</summary>
    public static void RequireTrustedFolder(string directory, string file)
    {
        if (IsLinkedFolder(directory, file))
        {
            TrustedLink.Follow(Path.GetDirectoryName(file)!);
        }
    }

    public static bool IsOf(string file, string image) => file.EndsWith($"-{image.Split('-')[0]}.qcow2", StringComparison.Ordinal);

    /// <summary>Whether the text is an image's UUID, or a prefix of it at least as long as the one in the file names.</summary>
    public static bool IsImage(string typed, string image) =>
        typed.Length >= ShortestPrefix && image.StartsWith(typed, StringComparison.OrdinalIgnoreCase);

    /// <summary>The backups of the disks with this alias or id, or else with this former alias or image UUID; all for null.</summary>
    public List<StoredBackup> Named(string? disk)
    {
        var current = backups.FindAll(one => disk is null || one.Disk.Alias == disk
            || one.Manifest.Snapshot != true && IsImage(disk, one.Disk.Branch ?? one.Disk.Image));
        var renamed = backups.Where(one => one.Manifest.Alias == disk || IsImage(disk ?? "", one.Disk.Image))
            .Select(one => one.Disk).ToHashSet();
        return current is [] ? backups.FindAll(one => renamed.Contains(one.Disk)) : current;
    }

    /// <summary>The name under which a volume's backups are stored: its former one if it was renamed since the last backup.</summary>
    public BackedUpDisk DiskOf(VolumeReply volume)
    {
        var disk = BackedUpDisk.Of(volume) with { Branch = volume.Disk == volume.Image ? null : volume.Disk };
        if (!VolumePart.IsTop(volume) || backups.Exists(one => one.Disk == disk))
        {
            return disk;
        }
        // Earlier releases recorded no id, so the series of a branch is then known only by its alias.
        bool Continues(StoredBackup newest) =>
            newest.Manifest.Volume == volume.Volume || newest.Manifest.Disk is null && newest.Disk == BackedUpDisk.Of(volume);
        // A merge gives a disk the volume of its snapshot.
        return backups.DistinctBy(one => one.Disk).Where(one => one.Manifest.Snapshot != true).FirstOrDefault(Continues)?.Disk ?? disk;
    }

    /// <summary>A disk's backups, the newest first.</summary>
    public List<StoredBackup> Of(BackedUpDisk disk) => backups.FindAll(one => one.Disk == disk);

    /// <summary>A disk's automatic backups, the newest first.</summary>
    public List<StoredBackup> SeriesOf(BackedUpDisk disk) => Of(disk).FindAll(one => one.IsAutomatic);

    /// <summary>A backup and those it depends on, the oldest first. It begins with an increment if a link is missing.</summary>
    public List<StoredBackup> ChainOf(StoredBackup backup)
    {
        List<StoredBackup> chain = [backup];
        while (BaseOf(chain[0]) is { } before && !chain.Contains(before))
        {
            chain.Insert(0, before);
        }
        return chain;
    }

    /// <summary>Why a backup cannot be restored, as far as that shows without reading the data.</summary>
    public string? ProblemOf(StoredBackup backup) => ChainOf(backup) switch
    {
        [{ Manifest: { Base: not null } first }, ..] => AbsenceOf(first.Since),
        var chain => chain.Select(FileProblemOf).FirstOrDefault(problem => problem is not null),
    };

    /// <summary>As <see cref="ProblemOf"/>, and compares the checksums. Each file is read once.</summary>
    public async Task<string?> VerifyAsync(StoredBackup backup, CancellationToken stop)
    {
        var problem = ProblemOf(backup);
        foreach (var link in ChainOf(backup))
        {
            if (problem is null && !cache.Verified.TryGetValue(link.File, out problem))
            {
                problem = cache.Verified[link.File] = await CompareAsync(link, stop);
            }
        }
        return problem;
    }

    /// <remarks>A manual backup's base is also looked up by image, because the disk may have been renamed in between.</remarks>
    StoredBackup? BaseOf(StoredBackup backup) => backup.Manifest.Base is not { } id ? null
        : byDisk[(backup.Disk, id)].MaxBy(one => one.IsAutomatic)
            ?? (backup.Manifest.Number is null && byImage[(backup.Manifest.Image, id)].ToList() is [var only] ? only : null);

    string AbsenceOf(string? checkpoint)
    {
        var cause = ProblemOfFolder(checkpoint ?? "");
        return $"the backup of checkpoint '{checkpoint}' is missing{(cause is null ? "" : $": {cause.TrimEnd('.')}")}";
    }

    static bool IsLinkedFolder(string directory, string file) =>
        Path.GetDirectoryName(Path.GetRelativePath(directory, file)) is { Length: > 0 } checkpoint
        && new FileInfo(Path.Combine(directory, checkpoint)).LinkTarget is not null;

    static string? FileProblemOf(StoredBackup link)
    {
        try
        {
            return new FileInfo(TrustedLink.Follow(link.File)).Length < link.Manifest.FileBytes ? $"{link.File} is truncated" : null;
        }
        catch (Refusal untrusted)
        {
            return untrusted.Message.TrimEnd('.');
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException)
        {
            return $"{link.File} is missing";
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return $"{link.File} cannot be read: {failed.Message.TrimEnd('.')}";
        }
    }

    List<StoredBackup> Read(IReadOnlyList<string>? images)
    {
        if (!PlainFile.Exists(Location) || !Directory.Exists(Location))
        {
            throw Refusal.NotFound($"{Location} is not a directory. Specify the one that was given to 'spm backup create --to', "
                + "and check that it is mounted.");
        }
        var files = cache.Listing.Files();
        foreach (var folder in cache.Listing.Denied)
        {
            Unreadable[folder] = $"{folder} may hold backups, but this user may not read it.";
        }
        BrokenLinks.ForEach(link => Unreadable[link.Location] = $"{link.Description}.");
        ArchiveFiles.AddRange(files.Where(file => file.EndsWith(ArchiveFolder.Suffix, StringComparison.Ordinal)));
        var endings = images?.Select(image => $"-{image.Split('-')[0]}").ToList();
        bool IsWanted(string file) => endings?.Exists(ending => Path.GetFileNameWithoutExtension(file.AsSpan()).EndsWith(ending)) ?? true;

        List<StoredBackup> found = [];
        var ours = files.Where(file => IsWanted(file) && OurName().IsMatch(file));
        foreach (var file in ours.Select(file => Path.ChangeExtension(file, ".qcow2")).Distinct())
        {
            try
            {
                RequireTrustedFolder(RootOf(file), file);
                var manifest = BackupManifest.Read(BackupManifest.PathOf(file));
                found.Add(new StoredBackup(file, manifest) { IsInLinkedFolder = IsLinkedFolder(Location, file) });
            }
            catch (Exception failed) when (Defects.IsExpected(failed))
            {
                Unreadable[file] = failed.Message;
            }
        }
        return found;
    }

    async Task<string?> CompareAsync(StoredBackup link, CancellationToken stop)
    {
        try
        {
            using var content = cache.Open(link.File);
            return await link.Manifest.DescribesAsync(content, stop) ? null : $"{link.File} has changed: checksum mismatch";
        }
        catch (Exception failed) when (Defects.IsExpected(failed) && !stop.IsCancellationRequested)
        {
            return $"{link.File} cannot be read: {failed.Message.TrimEnd('.')}";
        }
    }

    [GeneratedRegex(@"-[0-9a-f]{8}\.(json|qcow2)\z")]
    private static partial Regex OurName();

    /// <summary>What the catalogs of one command share.</summary>
    sealed record Cache(string Location, Func<string, IImageFile> Open, string? NamedFolder = null)
    {
        public BackupListing Listing { get; } = new(Location, TimeProvider.System);

        /// <summary>The problem of each file that was compared with its checksum, or null.</summary>
        public Dictionary<string, string?> Verified { get; } = [];

        public Dictionary<string, StoredArchive?> Archives { get; } = [];
    }
}
