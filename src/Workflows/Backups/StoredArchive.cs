using System.Text.Json;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Which guest and which backups an archive in a backup directory describes.</summary>
sealed record StoredArchive(string File, string Name, Guid Uuid, IReadOnlyList<ArchivedDisk> Disks)
{
    const int LongestMemberBytes = 16 << 20;

    public string Folder => Path.GetDirectoryName(File)!;

    public string Checkpoint => Path.GetFileName(Folder);

    /// <summary>Reads neither the firmware nor the checksums, because pruning looks at the archives of all hosts.</summary>
    /// <returns>Null if the archive is damaged.</returns>
    public static StoredArchive? Read(Stream tar, string file)
    {
        try
        {
            var members = TarMembers.Of(tar).Where(member => member.Length <= LongestMemberBytes).ToList();
            Stream Member(string name) => members.FindLast(member => member.Name == name || member.Name == $"./{name}")?.DataStream
                ?? throw new InvalidDataException();

            using var xml = new StreamReader(Member("domain.xml"));
            var definition = DomainXml.Parse(xml.ReadToEnd());
            var disks = JsonSerializer.Deserialize<Index>(Member("manifest.json"), WireJson.Options)?.Disks;
            if (disks is null || !disks.All(disk => disk is { Image: not null, Id: not null }))
            {
                return null;
            }
            return new(file, definition.Name, definition.Uuid, disks);
        }
        catch (Exception wrong) when (wrong is InvalidDataException or EndOfStreamException or NotSupportedException or JsonException
            or Refusal)
        {
            return null;
        }
    }

    /// <summary>A folder that the user has copied has the same ids, so the archive's own folder comes first.</summary>
    public StoredBackup? BackupOf(ArchivedDisk disk, BackupCatalog catalog) => catalog.WithId(disk.Image, disk.Id)
        .MaxBy(one => (Path.GetFileName(one.File) == disk.File, one.Folder == Folder, one.IsAutomatic));

    /// <summary>The backups that exist.</summary>
    public List<StoredBackup> BackupsIn(BackupCatalog catalog) => [.. Disks.Select(disk => BackupOf(disk, catalog)).OfType<StoredBackup>()];

    /// <summary>Whether it was written with automatic backups, and its folder is no link. No other archive is pruned.</summary>
    public bool IsAutomatic(BackupCatalog catalog)
    {
        var own = BackupsIn(catalog).FindAll(backup => backup.Folder == Folder);
        return own is not [] && own.TrueForAll(backup => backup.IsAutomatic && !backup.IsInLinkedFolder);
    }

    /// <returns>The time of its newest backup; null if none exists.</returns>
    public DateTimeOffset? TakenIn(BackupCatalog catalog) => BackupsIn(catalog).Max(backup => (DateTimeOffset?)backup.Manifest.Taken);

    /// <summary>Version 1.1.0 wrote an archive for any backup of a disk's image, even if it then listed only older ones.</summary>
    public string? AgeWarning(BackupCatalog catalog)
    {
        var backups = BackupsIn(catalog);
        return backups is [] || backups.Count < Disks.Count || backups.Exists(backup => backup.Folder == Folder) ? null
            : $"checkpoint '{Checkpoint}' has only the definition and firmware state of guest '{Name}'. Its disks are older: they are from "
                + $"{TakenIn(catalog)!.Value.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC";
    }

    sealed record Index(IReadOnlyList<ArchivedDisk>? Disks);
}
