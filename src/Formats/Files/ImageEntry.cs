namespace OvirtSpm.Formats.Files;

public enum EntryKind
{
    File,
    Folder,

    /// <summary>Anything else, such as a symbolic link, a pipe or a device.</summary>
    Other,
}

/// <summary>A directory entry in a file domain.</summary>
/// <param name="SizeBytes">The apparent size.</param>
/// <param name="AllocatedBytes">The space allocated in the file system.</param>
/// <param name="Inode">The inode number, which hard links share.</param>
/// <param name="Text">The file's contents, if they were requested.</param>
public sealed record ImageEntry(string Name, EntryKind Kind, long SizeBytes = 0, long AllocatedBytes = 0, ulong Inode = 0, ReadOnlyMemory<byte> Text = default);

/// <summary>A directory under <c>images</c>: the volumes of one disk, and links to the templates that they are based on.</summary>
public sealed record ImageFolder(string Name, IReadOnlyList<ImageEntry> Entries);
