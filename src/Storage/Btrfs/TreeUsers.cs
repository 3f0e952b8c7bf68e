using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>Finds the users and the size of a file tree.</summary>
static class TreeUsers
{
    /// <returns>A process or mount that uses the tree, for messages; null if there is none.</returns>
    public static string? Find(string tree)
    {
        foreach (var process in Directory.EnumerateDirectories("/proc").Where(path => int.TryParse(Path.GetFileName(path), out _)))
        {
            foreach (var link in (string[])["root", "cwd"])
            {
                try
                {
                    if (new FileInfo($"{process}/{link}").LinkTarget is { } place && (place == tree || place.StartsWith(tree + "/", StringComparison.Ordinal)))
                    {
                        return $"process {Path.GetFileName(process)}";
                    }
                }
                catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
                {
                    // The process has exited or is inaccessible.
                }
            }
        }
        // A container sees its root under another path, so check the mounts, too.
        var suffix = string.Join('/', tree.Split('/')[^3..]);
        foreach (var line in File.ReadLines("/proc/self/mountinfo").Select(line => line.Split(' ')))
        {
            if (line.Length > 4 && (line[3].EndsWith("/" + suffix, StringComparison.Ordinal) || line[4].StartsWith(tree, StringComparison.Ordinal)))
            {
                return $"the mount at {line[4]}";
            }
        }
        return null;
    }

    /// <summary>The disk usage of a tree, counting hard-linked files once.</summary>
    public static unsafe long SizeOf(string tree)
    {
        var (bytes, linked) = (0L, new HashSet<ulong>());
        foreach (var path in TreeWalk.Below(tree))
        {
            FileStatus status;
            if (Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, &status) == 0 && (status.Links == 1 || linked.Add(status.Inode)))
            {
                bytes += (long)status.Blocks * 512;
            }
        }
        return bytes;
    }
}
