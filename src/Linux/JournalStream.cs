namespace OvirtSpm.Linux;

/// <summary>Detects whether stderr is connected to the systemd journal.</summary>
static class JournalStream
{
    const int StandardError = 2;

    /// <param name="variable">
    /// JOURNAL_STREAM: the device and inode of the journal's stream. It is inherited even if stderr is redirected.
    /// </param>
    public static unsafe bool IsStandardError(string? variable)
    {
        FileStatus status;
        return variable is not null && Libc.statx(StandardError, "", Libc.AT_EMPTY_PATH, Libc.STATX_INO, &status) == 0
            && variable == $"{DeviceNumber(status.FileSystemMajor, status.FileSystemMinor)}:{status.Inode}";
    }

    /// <remarks>The same encoding as glibc's makedev(3).</remarks>
    internal static ulong DeviceNumber(uint major, uint minor) =>
        (major & 0xfffUL) << 8 | (major & ~0xfffUL) << 32 | (minor & 0xffUL) | (minor & ~0xffUL) << 12;
}
