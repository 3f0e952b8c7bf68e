namespace OvirtSpm.Storage.Files;

/// <summary>A file or directory that is, or appears to be, unused.</summary>
/// <param name="Path">The path to remove; null if the finding is only reported.</param>
sealed record FileGarbage(string Kind, string Place, string Reason, string? Path)
{
    /// <summary>oVirt's name for the folder of a disk that is being deleted.</summary>
    const string OvirtRemoved = "_remove_me_";

    /// <param name="busy">Volumes that are being created or removed.</param>
    public static async Task<IReadOnlyList<FileGarbage>> FindAsync(FileStorage storage, IReadOnlySet<Guid>? busy = null)
    {
        var found = new List<FileGarbage>();
        foreach (var entry in await storage.Share.ListAsync(DomainFiles.Images) ?? [])
        {
            if (entry.Name.StartsWith(OvirtRemoved, StringComparison.Ordinal))
            {
                found.Add(new("removal", $"{DomainFiles.Images}/{entry.Name}", "oVirt deleted this disk but left its files behind",
                    $"{DomainFiles.Images}/{entry.Name}"));
            }
            else if (!FileCatalogue.IsUuid(entry.Name) || entry.Kind != EntryKind.Folder)
            {
                found.Add(new("file", $"{DomainFiles.Images}/{entry.Name}", "it belongs to no disk; it was put there from outside", null));
            }
        }
        foreach (var folder in await storage.FoldersAsync())
        {
            if (FileCatalogue.IsUuid(folder.Name))
            {
                found.AddRange(In(folder, busy ?? new HashSet<Guid>()));
            }
        }
        return found;
    }

    public GarbageItem Describe() => new(Kind, Place, Reason, Path is null ? null : "removed");

    static IEnumerable<FileGarbage> In(ImageFolder folder, IReadOnlySet<Guid> busy)
    {
        var texts = folder.Entries.Where(FileCatalogue.IsText).Select(entry => entry.Name[..^VolumeText.Suffix.Length]).ToHashSet();
        foreach (var entry in folder.Entries.Where(entry => !FileCatalogue.IsText(entry)))
        {
            var (name, place) = (entry.Name.EndsWith(FileCatalogue.LeaseSuffix, StringComparison.Ordinal) ? entry.Name[..^FileCatalogue.LeaseSuffix.Length] : entry.Name, $"{DomainFiles.Images}/{folder.Name}/{entry.Name}");
            if (!FileCatalogue.IsUuid(name))
            {
                yield return new("file", place, "it belongs to no volume; it was put there from outside", null);
            }
            else if (!texts.Contains(name) && !busy.Contains(Guid.Parse(name)))
            {
                // A disk that lost its metadata file looks like the remains of a creation, so an operator must decide.
                yield return entry.Name == name
                    ? new("volume", place, "it has no metadata: restore that from a backup, or delete it with 'spm volume delete'", null)
                    : new("lease", place, "its volume no longer exists",
                        folder.Entries.Any(other => other.Name == name) || entry.Kind != EntryKind.File ? null : place);
            }
        }
    }
}
