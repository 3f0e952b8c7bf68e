namespace OvirtSpm.Formats.Files;

public enum EntryKind
{
    File,
    Folder,

    /// <summary>A link, a pipe, a device.</summary>
    Other,
}

/// <summary>What lies in a folder of a domain on files.</summary>
/// <param name="SizeBytes">Where it ends.</param>
/// <param name="AllocatedBytes">What it takes of the file system.</param>
/// <param name="Inode">The same for each name of one file.</param>
/// <param name="Text">Of a file whose text was asked for.</param>
public sealed record ImageEntry(string Name, EntryKind Kind, long SizeBytes = 0, long AllocatedBytes = 0, ulong Inode = 0, ReadOnlyMemory<byte> Text = default);

/// <summary>A folder below <c>images</c>: the volumes of one disk, and the templates that they are made from.</summary>
public sealed record ImageFolder(string Name, IReadOnlyList<ImageEntry> Entries);
