namespace OvirtSpm.Linux.Processes;

/// <summary>Who may change what a path leads to.</summary>
static class FileRights
{
    const int OwnerAt = 20, ModeAt = 28, KindMask = 0xF000, Link = 0xA000, WrittenByOthers = 0b000_010_010;

    /// <returns>A clause about "it": why somebody else than root may; null when nobody may.</returns>
    public static unsafe string? WhyNotOnlyRoots(string path)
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
