namespace OvirtSpm.Linux.Processes;

/// <summary>Helpers for a process's private directory within the shared temporary directory.</summary>
static class OwnDirectory
{
    public static string BootId() => File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>Removes a directory tree with retries, because a child process may be deleting its socket at the same time.</summary>
    public static void RemoveTree(string directory)
    {
        for (var attempt = 0; Directory.Exists(directory); attempt++)
        {
            try
            {
                Directory.Delete(directory, recursive: true);
            }
            catch (Exception busy) when (busy is IOException or UnauthorizedAccessException && attempt < 3)
            {
                Thread.Sleep(50);
            }
        }
    }

    /// <summary>The owner's uid, following symbolic links; null if the path cannot be examined.</summary>
    internal static unsafe uint? OwnerOf(string path)
    {
        var result = stackalloc byte[256];
        return Native.statx(Native.AT_FDCWD, path, 0, Native.STATX_UID, result) == 0 ? *(uint*)(result + 20) : null;
    }

    /// <summary>
    /// Whether the path is owned by this user and is not a symbolic link. Any user can create names in the temporary directory.
    /// </summary>
    internal static bool IsOurs(string directory) => IsOwnedBy(directory, Native.geteuid());

    internal static unsafe bool IsOwnedBy(string directory, uint? owner)
    {
        var result = stackalloc byte[256];
        return new DirectoryInfo(directory).LinkTarget is null
            && Native.statx(Native.AT_FDCWD, directory, Native.AT_SYMLINK_NOFOLLOW, Native.STATX_UID, result) == 0
            && *(uint*)(result + 20) == owner;
    }
}
