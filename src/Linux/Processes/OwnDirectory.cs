namespace OvirtSpm.Linux.Processes;

/// <summary>A directory that one process makes for itself among everybody's temporary files.</summary>
static class OwnDirectory
{
    public static string BootId() => File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>A child may remove its own socket meanwhile; what is gone needs no removing.</summary>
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

    /// <summary>The user of what a name leads to; null when that cannot be seen.</summary>
    internal static unsafe uint? OwnerOf(string path)
    {
        var result = stackalloc byte[256];
        return Native.statx(Native.AT_FDCWD, path, 0, Native.STATX_UID, result) == 0 ? *(uint*)(result + 20) : null;
    }

    /// <summary>The temporary directory is everybody's: a link, or another user's directory of the same name, is not looked into.</summary>
    internal static unsafe bool IsOurs(string directory)
    {
        var result = stackalloc byte[256];
        return new DirectoryInfo(directory).LinkTarget is null
            && Native.statx(Native.AT_FDCWD, directory, Native.AT_SYMLINK_NOFOLLOW, Native.STATX_UID, result) == 0
            && *(uint*)(result + 20) == Native.geteuid();
    }
}
