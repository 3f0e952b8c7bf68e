namespace OvirtSpm.Workflows.Backups;

/// <summary>Finds one disk's files in the backups that the user names, and verifies that they form an intact chain.</summary>
static class BackupSet
{
    /// <summary>Opens a chain for an import, which must call <see cref="IImageFile.VerifyAsync"/> after its last read.</summary>
    /// <param name="areNamed">The user has named the places, so a file among them may be any link.</param>
    /// <inheritdoc cref="FindAsync"/>
    public static async Task<(LayeredDisk Content, StoredBackup Newest)> OpenAsync(
        IReadOnlyList<string> places, string? disk, Func<string, IImageFile> open, CancellationToken stop, bool areNamed = false)
    {
        // A full backup is read from start to end, so it can be hashed in the same pass.
        if (Find(places, disk, areNamed) is [var (file, manifest)] && await TryOpenAsync([file], open) is { } full)
        {
            if (full.SizeBytes == manifest.SizeBytes)
            {
                full.Expect(manifest.Sha256, Mismatch(file));
                return (full, new(file, manifest));
            }
            full.Dispose();
        }
        var set = await FindAsync(places, disk, open, stop, areNamed);
        return (await LayeredDisk.OpenAsync(set.Select(one => one.File), open), new(set[^1].File, set[^1].Manifest));
    }

    /// <returns>Null if a file is missing, or its tables are damaged.</returns>
    public static async Task<LayeredDisk?> TryOpenAsync(IEnumerable<string> files, Func<string, IImageFile> open)
    {
        try
        {
            return await LayeredDisk.OpenAsync(files, open);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            return null;
        }
    }

    /// <param name="places">Directories or files, the full backup first.</param>
    /// <param name="disk">The disk's alias or image UUID, needed if the first directory contains several disks.</param>
    public static async Task<IReadOnlyList<(string File, BackupManifest Manifest)>> FindAsync(
        IEnumerable<string> places, string? disk, Func<string, IImageFile> open, CancellationToken stop, bool areNamed = false)
    {
        var set = Find(places, disk, areNamed);
        foreach (var (file, manifest) in set)
        {
            using var content = open(file);
            if (!await manifest.DescribesAsync(content, stop))
            {
                throw Mismatch(file);
            }
        }
        return set;
    }

    static Refusal Mismatch(string file) =>
        Refusal.Damaged($"{file} has changed since the backup was written: checksum mismatch. Nothing was restored.");

    static List<(string File, BackupManifest Manifest)> Find(IEnumerable<string> places, string? disk, bool areNamed)
    {
        List<(string File, BackupManifest Manifest)> set = [];
        foreach (var place in places)
        {
            var before = set.Count > 0 ? set[^1].Manifest : null;
            var next = Choose(place, areNamed, one => before is not null ? one.Image == before.Image
                : disk is null || one.Alias == disk || BackupCatalog.IsImage(disk, one.Image));
            if (next.Manifest.Base != before?.Id)
            {
                throw Refusal.Invalid(next.Manifest.Base is null ? $"{place} is a full backup: it must come first in the list."
                    : $"{place} contains the changes since checkpoint '{next.Manifest.Since}'. "
                        + "List the backup that created that checkpoint directly before it.");
            }
            set.Add(next);
        }
        return set;
    }

    /// <summary>The files that make up one checkpoint in a backup directory, the full backup first.</summary>
    /// <param name="checkpoint">The checkpoint's name, or null for the newest.</param>
    public static async Task<List<string>> ChainInAsync(
        BackupCatalog catalog, string? disk, string? checkpoint, BackupOrigins origins, DateTimeOffset now, Namesakes? namesakes = null)
    {
        var directory = catalog.Location;
        var advice = $"'spm backup list {Shell.Word(directory)}' shows the backups.";
        if (checkpoint is null)
        {
            catalog.RefuseDeniedFolders();
        }
        var ofDisk = catalog.Named(disk).Union(await origins.NamedInOtherPoolAsync(catalog, disk)).ToList();
        var found = AtCheckpoint(ofDisk, checkpoint, catalog);
        if (found is [] && disk is not null && namesakes is not null)
        {
            // The disk may have been renamed since.
            ofDisk = await namesakes.OfDisksNamedAsync(disk, catalog);
            found = AtCheckpoint(ofDisk, checkpoint, catalog);
        }
        var name = disk ?? SharedAliasOf(found);
        var isReused = found.Where(one => one.Manifest.Alias == name).DistinctBy(one => one.Disk.Branch ?? one.Disk.Image).Count() > 1;
        if (namesakes is not null && name is not null && isReused)
        {
            found = await namesakes.NarrowAsync(name, found);
        }
        if (found.DistinctBy(one => ($"{one.Disk}", one.Disk.Branch ?? one.Disk.Image)).ToList() is { Count: > 1 } disks)
        {
            var names = disks.Select(one => $"'{one.Disk}' ({one.Disk.Branch ?? one.Disk.Image}, last in '{one.Manifest.Checkpoint}')");
            var key = disks.DistinctBy(one => $"{one.Disk}").Count() > 1 ? "its name or its UUID" : "its UUID";
            throw Refusal.Invalid($"{directory} has backups of several disks: {string.Join(", ", names)}. "
                + $"Select one with --disk, by {key}.");
        }
        if (found is [] && checkpoint is not null && catalog.ProblemOfFolder(checkpoint) is { } ofFolder)
        {
            advice = $"{ofFolder} {advice}";
        }
        var wanted = found.FirstOrDefault() ?? throw Refusal.NotFound($"no complete backup found at {directory}"
            + $"{(disk is null ? "" : $" of disk '{disk}'")}{(checkpoint is null ? "" : $" with checkpoint '{checkpoint}'")}. {advice}");
        // The user may have copied the checkpoint's folder, and not completely.
        wanted = catalog.WithId(wanted.Manifest.Image, wanted.Manifest.Id).Prepend(wanted).MaxBy(one => catalog.ProblemOf(one) is null)!;
        if (checkpoint is null)
        {
            catalog.RefuseHiddenSuccessors(wanted.Manifest);
            await origins.RequireOneAsync($"'{wanted.Disk}'", found.ConvertAll(BackupOrigins.Checkpoint.Of));
        }
        if (found.Find(one => BackupOrder.MayBeNewer(one, wanted, now)) is { } rival && checkpoint is null)
        {
            throw Refusal.Conflict($"the newest backup of '{wanted.Disk}' is '{wanted.Manifest.Checkpoint}' by its number, but "
                + $"'{rival.Manifest.Checkpoint}' by its date. Select one with --checkpoint.");
        }
        // A backup without a readable manifest may be the newest, and an older one must not be restored in its place unnoticed.
        var unreadable = catalog.Unreadable.FirstOrDefault(one => checkpoint is null && BackupCatalog.IsOf(one.Key, wanted.Disk.Image));
        if ((catalog.ProblemOf(wanted) ?? unreadable.Value) is { } problem)
        {
            var complete = ofDisk.Where(one => one.Disk == wanted.Disk && catalog.ProblemOf(one) is null)
                .MaxBy(one => one.Manifest.Domain == wanted.Manifest.Domain)?.Manifest.Checkpoint;
            throw Refusal.Damaged($"'{wanted.Disk}' was not restored: {problem.TrimEnd('.')}. Put that backup back"
                + $"{(complete is null ? "" : $", or restore the newest complete one with --checkpoint {Shell.Word(complete)}")}. "
                + advice);
        }
        return catalog.ChainOf(wanted).ConvertAll(link => link.File);
    }

    static List<StoredBackup> AtCheckpoint(List<StoredBackup> backups, string? checkpoint, BackupCatalog catalog)
    {
        var found = backups.FindAll(one => checkpoint is null || one.Manifest.Checkpoint == checkpoint);
        if (found is [] && checkpoint is not null)
        {
            var folder = catalog.FolderNameOf(checkpoint);
            found = backups.FindAll(one => Path.GetFileName(one.Folder) == folder);
        }
        return found;
    }

    static string? SharedAliasOf(List<StoredBackup> backups) =>
        backups.Select(one => one.Disk.Alias).Distinct().ToList() is [var only] ? only : null;

    static IEnumerable<(string File, string Manifest)> FilesAt(string place, bool isNamed)
    {
        static string Followed(string path) => new FileInfo(path).LinkTarget is null ? path : RealPath.Of(path) ?? path;

        if (Directory.Exists(place))
        {
            return BackupManifest.FilesIn(place, "*.qcow2").Select(one => (one, BackupManifest.PathOf(one)));
        }
        var (file, manifest) = (Path.ChangeExtension(place, ".qcow2"), BackupManifest.PathOf(place));
        if (!isNamed || place == "")
        {
            return [(file, manifest)];
        }
        // The manifest is beside the link, or else beside its target.
        return [(Followed(file), PlainFile.Exists(manifest) ? Followed(manifest) : BackupManifest.PathOf(Followed(file)))];
    }

    static (string File, BackupManifest Manifest) Choose(string place, bool isNamed, Func<BackupManifest, bool> matches)
    {
        var found = FilesAt(place, isNamed).Where(one => PlainFile.Exists(one.Manifest))
            .Select(one => (one.File, Manifest: BackupManifest.Read(one.Manifest))).ToList();
        var names = string.Join(", ", found.Select(one => $"'{one.Manifest.Alias ?? one.Manifest.Image}'").Order(StringComparer.Ordinal));
        return found.FindAll(one => matches(one.Manifest)) switch
        {
            [var only] => only,
            [] when found is [] => throw Refusal.NotFound(
                $"no complete backup found at {place}. 'spm volume backup --to DIR' writes each backup to DIR/CHECKPOINT."),
            [] => throw Refusal.NotFound($"{place} has no backup of that disk, only of {names}."),
            _ => throw Refusal.Invalid($"{place} has backups of several disks: {names}. Select one with --disk, or specify its file."),
        };
    }
}
