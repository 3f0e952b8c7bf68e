namespace OvirtSpm.Linux.Processes;

/// <summary>The ownership of a file, which the class library does not report.</summary>
static unsafe class FileOwner
{
    /// <summary>Whether the file's owner and group are both root. Symbolic links are followed.</summary>
    public static bool IsRoot(string path)
    {
        FileStatus status;
        return Libc.statx(Libc.AT_FDCWD, path, Libc.AT_STATX_FORCE_SYNC, Libc.STATX_BASIC_STATS, &status) == 0
            && status is { User: 0, Group: 0 };
    }
}
