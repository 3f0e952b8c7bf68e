using System.IO.Enumeration;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>Lists a directory recursively without following symbolic links, which may point to the host's own files.</summary>
static class TreeWalk
{
    public static IEnumerable<string> Below(string path, bool foldersOnly = false) => new FileSystemEnumerable<string>(
        path, (ref FileSystemEntry entry) => entry.ToFullPath(), new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0, IgnoreInaccessible = true })
    {
        ShouldRecursePredicate = (ref FileSystemEntry entry) => IsFolder(ref entry),
        ShouldIncludePredicate = (ref FileSystemEntry entry) => !foldersOnly || IsFolder(ref entry),
    };

    static bool IsFolder(ref FileSystemEntry entry) => entry.IsDirectory && (entry.Attributes & FileAttributes.ReparsePoint) == 0;
}
