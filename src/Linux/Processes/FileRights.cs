namespace OvirtSpm.Linux.Processes;

/// <summary>Checks that only root can modify a file or directory.</summary>
static class FileRights
{
    const int OwnerAt = 20, ModeAt = 28, KindMask = 0xF000, Link = 0xA000, WrittenByOthers = 0b000_010_010;

    /// <returns>Why another user might modify the path, as a clause such as "it is a link"; null if only root can.</returns>
    public static unsafe string? WhyNotRootOnly(string path)
    {
        var result = stackalloc byte[256];
        if (Native.statx(Native.AT_FDCWD, path, Native.AT_SYMLINK_NOFOLLOW, Native.STATX_UID | Native.STATX_MODE, result) != 0)
        {
            return "it does not exist";
        }
        var (owner, mode) = (*(uint*)(result + OwnerAt), *(ushort*)(result + ModeAt));
        return (mode & KindMask) == Link ? "it is a link"
            : owner != 0 ? $"it is owned by user {owner}"
            : (mode & WrittenByOthers) != 0 ? "it is writable by others"
            : null;
    }
}
