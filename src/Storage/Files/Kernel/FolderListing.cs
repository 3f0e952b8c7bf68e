using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>Lists the names and kinds in a directory. .NET would examine each entry, which on NFS is one request after another.</summary>
static unsafe partial class FolderListing
{
    /// <summary>The offsets of d_type and d_name in the dirent of 64-bit Linux, and the values of d_type.</summary>
    const int TypeAt = 18, NameAt = 19, Unknown = 0, Folder = 4, Link = 10;

    /// <param name="examine">For file systems whose entries have no kind. It returns null for an entry that has been deleted.</param>
    /// <returns>Null if the directory does not exist.</returns>
    /// <exception cref="IOException">The directory cannot be read, and must not be mistaken for an empty one.</exception>
    public static List<ImageEntry>? Read(string path, Func<string, ImageEntry?> examine)
    {
        var stream = opendir(path);
        if (stream == 0)
        {
            var errno = Marshal.GetLastPInvokeError();
            return errno is Errno.ENOENT or Errno.ENOTDIR ? null : throw Failed(path, errno);
        }
        try
        {
            List<ImageEntry> entries = [];
            for (var entry = readdir(stream); entry is not null; entry = readdir(stream))
            {
                var name = Marshal.PtrToStringUTF8((nint)(entry + NameAt))!;
                if (name is not ("." or "..") && (KindOf(entry[TypeAt]) is { } kind ? new(name, kind) : examine(name)) is { } found)
                {
                    entries.Add(found);
                }
            }
            return Marshal.GetLastPInvokeError() is var errno and not 0 ? throw Failed(path, errno) : entries;
        }
        finally
        {
            _ = closedir(stream);
        }
    }

    static EntryKind? KindOf(byte type) => type switch
    {
        Unknown => null,
        Folder => EntryKind.Folder,
        Link => EntryKind.Other,
        _ => EntryKind.File,
    };

    static IOException Failed(string path, int errno) => new($"{path} cannot be listed: {Errno.Text(errno)}.", errno);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint opendir(string path);

    /// <remarks>The generated call clears errno first, which distinguishes the end of the directory from a failure.</remarks>
    [LibraryImport("libc", SetLastError = true)]
    private static partial byte* readdir(nint stream);

    [LibraryImport("libc")]
    private static partial int closedir(nint stream);
}
