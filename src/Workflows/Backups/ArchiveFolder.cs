using System.Security.Cryptography;
using System.Text;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The files <c>DIRECTORY/CHECKPOINT/GUEST.guest.tar</c>, or <c>GUEST.UUID.guest.tar</c> for a second guest of a name.</summary>
static class ArchiveFolder
{
    public const string Suffix = ".guest.tar";

    const string Reserved = "/\\:*?\"<>|%";

    /// <summary>The writable disks that no archive can include: files, devices, and volumes of local domains.</summary>
    public static IEnumerable<DomainDisk> DisksOutside(DomainXml portable) =>
        portable.Disks.Where(disk => disk is { ReadOnly: false, Layers: not [] } && ImageReference.Of(disk) is null);

    /// <summary>Escapes the characters that SMB shares refuse, and a dot that would hide the file.</summary>
    /// <remarks>A name that is too long for a file is cut, and ends with its hash.</remarks>
    public static string PathOf(string folder, string guest)
    {
        const int LongestFileBytes = 255, KeptCharacters = 40;
        static string Escape(string name) => string.Concat(name.Select((letter, at) =>
            Reserved.Contains(letter) || (at, letter) == (0, '.') ? $"%{(int)letter:X2}" : $"{letter}"));

        var file = Escape(guest) + Suffix;
        if (Encoding.UTF8.GetByteCount(file) > LongestFileBytes)
        {
            var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(guest)))[..16];
            file = $"{Escape(string.Concat(guest.EnumerateRunes().Take(KeptCharacters)))}~{hash}{Suffix}";
        }
        return Path.Combine(folder, file);
    }

    /// <summary>The archives whose guest and disks can be read.</summary>
    public static List<StoredArchive> In(BackupCatalog catalog) =>
        [.. catalog.ArchiveFiles.Select(catalog.IndexOf).OfType<StoredArchive>()];

    /// <summary>Replaces only an earlier archive of the same guest.</summary>
    /// <returns>The file.</returns>
    public static string Write(string folder, GuestArchive archive)
    {
        var (name, uuid, content) = (archive.Definition.Name, archive.Definition.Uuid, archive.Format());
        var file = PathOf(folder, name);
        try
        {
            FileReplacement.Write(file, content, PrivateFile.Mode, replace: false);
            return file;
        }
        catch (IOException) when (File.Exists(file))
        {
            if (ReadIndex(folder, file)?.Uuid != uuid)
            {
                file = PathOf(folder, $"{name}.{uuid}");
            }
        }
        // A copy of the guest in another pool has its UUID, but other disks.
        if (ReadIndex(folder, file) is { Disks: [_, ..] earlier } && !earlier.Any(one => archive.Disks.Any(own => own.Image == one.Image)))
        {
            throw Refusal.Conflict($"{file} describes guest '{name}' with other disks. Use another checkpoint name.");
        }
        FileReplacement.Write(file, content, PrivateFile.Mode, replace: true);
        return file;
    }

    /// <summary>Reads a whole archive, and compares it with its checksums.</summary>
    /// <exception cref="Refusal">It is damaged, or cannot be read.</exception>
    public static GuestArchive Read(string directory, string file)
    {
        try
        {
            BackupCatalog.RequireTrustedFolder(directory, file);
            using var tar = PlainFile.OpenRead(file);
            return GuestArchive.Read(tar, file);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Damaged(failed.Message);
        }
    }

    /// <returns>Null if the archive is damaged, gone, or another user's.</returns>
    public static StoredArchive? ReadIndex(string directory, string file)
    {
        try
        {
            BackupCatalog.RequireTrustedFolder(directory, file);
            using var tar = PlainFile.OpenRead(file);
            return StoredArchive.Read(tar, file);
        }
        catch (Exception failed) when (failed is Refusal or FileNotFoundException or DirectoryNotFoundException
            or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>H14: an archive is only as good as the chains of all its disks.</summary>
    /// <param name="readsData">Compares the backups with their checksums.</param>
    /// <returns>Why its disks cannot be restored, or null.</returns>
    public static async Task<string?> DiskProblemAsync(StoredArchive archive, BackupCatalog catalog, bool readsData, CancellationToken stop)
    {
        foreach (var disk in archive.Disks)
        {
            if (archive.BackupOf(disk, catalog) is not { } backup)
            {
                return $"{disk.Target} cannot be restored: {disk.Checkpoint}/{disk.File} is missing";
            }
            var problem = readsData ? await catalog.VerifyAsync(backup, stop) : catalog.ProblemOf(backup);
            if (problem is not null)
            {
                return $"{disk.Target} cannot be restored: {problem}";
            }
        }
        return null;
    }

    /// <summary>All of a guest's archives share a read-only disk's backup, so its loss is a warning, and blocks none of them.</summary>
    public static async Task<(StoredArchive Usable, List<string> Warnings)> WithoutLostReadOnlyDisksAsync(
        StoredArchive archive, DomainXml definition, BackupCatalog catalog, bool readsData, CancellationToken stop)
    {
        var (usable, warnings) = (archive.Disks.ToList(), new List<string>());
        foreach (var disk in archive.Disks.Where(disk => definition.Disks.Any(one => one.Target == disk.Target && one.ReadOnly)))
        {
            if (await DiskProblemAsync(archive with { Disks = [disk] }, catalog, readsData, stop) is { } problem)
            {
                warnings.Add($"the read-only disk {problem}");
                usable.Remove(disk);
            }
        }
        return (archive with { Disks = usable }, warnings);
    }

    /// <summary>The order of a disk's backups does not depend on clocks, so it counts before the dates.</summary>
    public static IEnumerable<StoredArchive> NewestFirst(IEnumerable<StoredArchive> archives, BackupCatalog catalog)
    {
        var left = archives.Select(archive => (Archive: archive, Backups: archive.BackupsIn(catalog))).ToList();
        while (left.Count > 0)
        {
            var used = left.SelectMany(one => one.Backups).ToHashSet();
            var newest = catalog.All.Where(used.Contains).DistinctBy(one => one.Disk).ToHashSet();
            var next = left.MaxBy(one =>
                (one.Backups.TrueForAll(newest.Contains), DateOf(one.Archive, catalog), catalog.LastTakenIn(one.Archive.Folder)));
            left.Remove(next);
            yield return next.Archive;
        }
    }

    /// <param name="guest">A name or UUID.</param>
    /// <param name="checkpoint">Null for the newest.</param>
    /// <param name="holder">The guest that has that name now.</param>
    /// <exception cref="Refusal">There is none, or the one that may be the newest is damaged.</exception>
    public static async Task<(StoredArchive Stored, GuestArchive Archive)> FindAsync(
        BackupCatalog catalog, string guest, string? checkpoint, BackupOrigins origins, Namesakes? namesakes = null, Guid? holder = null)
    {
        var (named, renamed) = (FilesOf(catalog, guest), FilesOfRenamed(catalog, guest, holder));
        var folder = checkpoint is null ? null : catalog.FolderNameOf(checkpoint);
        bool IsSelected(string file) => folder is null || CheckpointOf(file) == folder;

        var own = renamed.Exists(IsSelected) ? renamed : named;
        var found = own.Where(IsSelected).Select(file => Open(catalog, file)).ToList();
        if (found is [])
        {
            throw NotFound(catalog, guest, checkpoint, [.. named, .. renamed]);
        }
        var ordered = NewestFirst(found.Select(one => one.Stored), catalog).ToList();
        if (namesakes is not null && ordered.DistinctBy(one => one.Uuid).Count() > 1)
        {
            ordered = await namesakes.NarrowAsync(guest, ordered, catalog);
        }
        // Two hosts may each back up a guest of that name, into checkpoints of their own.
        var guests = ordered.DistinctBy(one => one.Uuid).ToList();
        if (guests.Count > 1)
        {
            throw Refusal.Invalid($"the backups have several guests named '{guest}'. Specify one by its UUID: "
                + string.Join(", ", guests.Select(one => $"{one.Uuid} (last in checkpoint '{one.Checkpoint}')")) + ".");
        }
        await origins.RequireOneAsync($"guest '{guest}'", ordered.ConvertAll(one => BackupOrigins.Checkpoint.Of(one, catalog)));
        return found.Find(one => one.Stored == ordered[0]);
    }

    /// <summary>The guest's name, as far as the file's name tells it.</summary>
    public static string NameOf(string file) => Uri.UnescapeDataString(Path.GetFileName(file)[..^Suffix.Length]);

    public static string CheckpointOf(string file) => Path.GetFileName(Path.GetDirectoryName(file))!;

    static DateTimeOffset DateOf(StoredArchive archive, BackupCatalog catalog) =>
        archive.TakenIn(catalog) ?? File.GetLastWriteTimeUtc(archive.File);

    /// <remarks>A damaged archive has no UUID, so it counts for every guest that has had its name.</remarks>
    static List<string> FilesOf(BackupCatalog catalog, string guest)
    {
        if (!Guid.TryParse(guest, out var uuid))
        {
            return catalog.ArchiveFiles.FindAll(file => IsNamed(file, guest));
        }
        var names = In(catalog).Where(archive => archive.Uuid == uuid).Select(archive => archive.Name).ToHashSet();
        bool MayBeOwn(string file) => names.Contains(NameOf(file)) || NameOf(file).EndsWith($".{uuid}", StringComparison.Ordinal);

        return catalog.ArchiveFiles.FindAll(file =>
            IsNamed(file, guest) || (catalog.IndexOf(file) is { } archive ? archive.Uuid == uuid : MayBeOwn(file)));
    }

    /// <summary>All archives of the guest that has a name now, if it was also backed up under another name.</summary>
    static List<string> FilesOfRenamed(BackupCatalog catalog, string name, Guid? holder)
    {
        if (holder is null || !In(catalog).Exists(archive => archive.Uuid == holder && archive.Name != name))
        {
            return [];
        }
        var damaged = catalog.ArchiveFiles.Where(file => IsNamed(file, name) && catalog.IndexOf(file) is null);
        return [.. FilesOf(catalog, $"{holder}").Union(damaged)];
    }

    static bool IsNamed(string file, string guest)
    {
        var name = NameOf(file);
        return name == guest || Path.GetFileName(file) == PathOf("", guest)
            || name.StartsWith($"{guest}.", StringComparison.Ordinal) && Guid.TryParse(name[(guest.Length + 1)..], out _);
    }

    static (StoredArchive Stored, GuestArchive Archive) Open(BackupCatalog catalog, string file)
    {
        try
        {
            var archive = Read(catalog.RootOf(file), file);
            return (new StoredArchive(file, archive.Definition.Name, archive.Definition.Uuid, archive.Disks), archive);
        }
        catch (Refusal damaged)
        {
            throw Refusal.Damaged($"{damaged.Message} Nothing was restored. Select another backup with --checkpoint.");
        }
    }

    static Refusal NotFound(BackupCatalog catalog, string guest, string? checkpoint, List<string> own)
    {
        static string Sorted(IEnumerable<string> names) => string.Join(", ", names.Distinct().Order(StringComparer.Ordinal));

        var lack = $"{catalog.Location} has no backup of guest '{guest}'";
        if (checkpoint is not null && catalog.ProblemOfFolder(checkpoint) is { } problem)
        {
            return Refusal.NotFound($"{lack} with checkpoint '{checkpoint}'. {problem}");
        }
        if (catalog.ArchiveFiles is [])
        {
            return Refusal.NotFound($"{lack}. It has no guest archives; 'spm backup restore' restores single disks.");
        }
        if (own is [])
        {
            return Refusal.NotFound($"{lack}. It has: {Sorted(catalog.ArchiveFiles.Select(NameOf))}.");
        }
        return Refusal.NotFound($"{lack} with checkpoint '{checkpoint}'. It has: {Sorted(own.Select(CheckpointOf))}.");
    }
}
