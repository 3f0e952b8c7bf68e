namespace OvirtSpm.Linux;

/// <summary>Does systemd's journal read what this process writes to stderr?</summary>
static class JournalStream
{
    const int StandardError = 2;

    /// <param name="variable">JOURNAL_STREAM, as systemd sets it: the device and inode of the stream. Children inherit it, also those whose stderr is a file.</param>
    public static unsafe bool ReadsErrors(string? variable)
    {
        FileStatus status;
        return variable is not null && Libc.statx(StandardError, "", Libc.AT_EMPTY_PATH, Libc.STATX_INO, &status) == 0
            && variable == $"{DeviceNumber(status.FileSystemMajor, status.FileSystemMinor)}:{status.Inode}";
    }

    /// <remarks>As makedev(3) of glibc puts the two together.</remarks>
    internal static ulong DeviceNumber(uint major, uint minor) =>
        (major & 0xfffUL) << 8 | (major & ~0xfffUL) << 32 | (minor & 0xffUL) | (minor & ~0xffUL) << 12;
}
