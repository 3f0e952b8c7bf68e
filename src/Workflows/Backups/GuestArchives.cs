using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The files <c>DIRECTORY/CHECKPOINT/GUEST.guest.tar</c>.</summary>
static class GuestArchives
{
    const string Suffix = ".guest.tar", Reserved = "/\\:*?\"<>|%";

    /// <summary>Escapes the characters that SMB shares refuse, and a dot that would hide the file.</summary>
    public static string PathOf(string folder, string guest) => Path.Combine(folder, string.Concat(guest.Select((letter, at) =>
        Reserved.Contains(letter) || (at, letter) == (0, '.') ? $"%{(int)letter:X2}" : $"{letter}")) + Suffix);

    public static StoredBackup? BackupOf(ArchivedDisk disk, BackupCatalog catalog) =>
        catalog.All.Where(one => (one.Manifest.Image, one.Manifest.Id) == (disk.Image, disk.Id))
            .MaxBy(one => (Path.GetFileName(one.File) == disk.File, one.IsAutomatic));

    /// <summary>Why some archives of a backup directory cannot be used.</summary>
    public static List<string> ProblemsIn(string directory) =>
        [.. FilesIn(directory).Select(file => Read(directory, file).Problem).OfType<string>()];

    /// <summary>Deletes the archives whose last backup in this folder is about to be deleted.</summary>
    public static void PruneWith(StoredBackup backup)
    {
        var name = Path.GetFileName(backup.File);
        bool Remains(ArchivedDisk disk) => disk.File != name && File.Exists(Path.Combine(backup.Folder, Path.GetFileName(disk.File)));
        foreach (var file in BackupManifest.FilesIn(backup.Folder, $"*{Suffix}"))
        {
            if (Read(backup.Folder, file).Archive is { Disks: var disks }
                ? disks.Any(disk => disk.File == name) && !disks.Any(Remains)
                : BackupManifest.FilesIn(backup.Folder, "*.qcow2").All(other => other == backup.File))
            {
                File.Delete(file);
            }
        }
    }

    /// <param name="checkpoint">Null for the newest.</param>
    /// <exception cref="Refusal">There is none, or the one that may be the newest is damaged.</exception>
    public static (string File, GuestArchive Archive) Find(string directory, BackupCatalog catalog, string guest, string? checkpoint)
    {
        var files = FilesIn(directory);
        var own = files.Where(file => file == PathOf(Path.GetDirectoryName(file)!, guest)).ToList();
        var found = own.Where(file => checkpoint is null || CheckpointOf(file) == checkpoint).Select(file => Read(directory, file) switch
        {
            ({ } archive, _) => (File: file, Archive: archive,
                Backups: archive.Disks.Select(disk => BackupOf(disk, catalog)).OfType<StoredBackup>().ToList()),
            var (_, problem) => throw Refusal.Damaged($"{problem} Nothing was restored. Select another backup with --checkpoint."),
        }).ToList();
        if (found is [])
        {
            var names = own is [] ? files.Select(file => Uri.UnescapeDataString(Path.GetFileName(file)[..^Suffix.Length]))
                : own.Select(CheckpointOf);
            throw Refusal.NotFound($"{directory} has no backup of guest '{guest}'{(own is [] ? "" : $" with checkpoint '{checkpoint}'")}. "
                + (files is [] ? "It has no guest archives; 'spm volume restore' restores single disks."
                    : $"It has: {string.Join(", ", names.Distinct().Order(StringComparer.Ordinal))}."));
        }
        // The order of a disk's backups does not depend on clocks, so it counts before the dates.
        var used = found.SelectMany(one => one.Backups).ToHashSet();
        var newest = catalog.All.Where(used.Contains).DistinctBy(one => one.Disk).ToHashSet();
        var (path, best, _) = found.MaxBy(one => (one.Backups.TrueForAll(newest.Contains),
            one.Backups.Select(backup => backup.Manifest.Taken).DefaultIfEmpty(File.GetLastWriteTimeUtc(one.File)).Max()));
        return (path, best);
    }

    static string CheckpointOf(string file) => Path.GetFileName(Path.GetDirectoryName(file))!;

    static List<string> FilesIn(string directory) => BackupCatalog.FilesIn(directory, $"*{Suffix}");

    static (GuestArchive? Archive, string? Problem) Read(string directory, string file)
    {
        try
        {
            BackupCatalog.RefuseLinkedFolder(directory, file);
            using var tar = PlainFile.OpenRead(file);
            return (GuestArchive.Read(tar, file), null);
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            return (null, failed.Message);
        }
    }
}
