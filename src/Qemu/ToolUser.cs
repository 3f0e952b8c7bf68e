using System.Globalization;

namespace OvirtSpm.Qemu;

/// <summary>The unprivileged user that QEMU's tools run as. It owns no files, and is given access only to the tools' sockets.</summary>
/// <remarks>
/// This is a second line of defense after <see cref="VolumeHeader"/>: even an image that deceives both our parser and QEMU's cannot reach
/// root's files. Without root, or in a container that cannot switch users, the tools run as this process's user. The id is in the unused
/// range 65520 to 65533 (systemd, UIDS-GIDS); <c>nobody</c> would be shared with other services.
/// </remarks>
static class ToolUser
{
    const uint Id = 65533;

    /// <summary>
    /// The capabilities needed to switch to that user and manage its files and processes: CHOWN, DAC_OVERRIDE, KILL, SETGID, SETUID.
    /// </summary>
    const ulong Needed = 1 << 0 | 1 << 1 | 1 << 5 | 1 << 6 | 1 << 7;

    const UnixFileMode Everything = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;

    static readonly bool exists = Native.geteuid() == 0 && (Capabilities() & Needed) == Needed && IsMapped("uid_map") && IsMapped("gid_map");

    /// <summary>The setpriv options that switch to this user.</summary>
    public static string[] Options => exists ? ["--reuid", $"{Id}", "--regid", $"{Id}", "--clear-groups", "--no-new-privs"] : [];

    /// <summary>Lets the tools create sockets in a directory. The sticky bit keeps them from removing or replacing our files.</summary>
    public static void AdmitTo(string directory)
    {
        if (exists)
        {
            Give(directory, Everything | UnixFileMode.StickyBit);
        }
    }

    /// <summary>Lets the tools open a socket in a directory that <see cref="AdmitTo"/> has prepared.</summary>
    /// <remarks>
    /// Uses chown rather than a setgid directory: hardened services may not set that bit, and without CAP_FSETID the kernel silently drops
    /// it.
    /// </remarks>
    public static void AdmitToSocket(string path)
    {
        if (exists)
        {
            Give(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
        }
    }

    static void Give(string path, UnixFileMode mode)
    {
        if (Native.chown(path, 0, Id) != 0)
        {
            throw new IOException($"{path} cannot be made accessible to QEMU's tools: its file system does not support file ownership. "
                + "Use another directory for sockets.");
        }
        File.SetUnixFileMode(path, mode);
    }

    static ulong Capabilities() => ulong.Parse(
        File.ReadLines("/proc/self/status").First(line => line.StartsWith("CapEff:", StringComparison.Ordinal)).AsSpan("CapEff:".Length).Trim(),
        NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    /// <remarks>A kernel without user namespaces has no uid_map or gid_map, and then every id is valid.</remarks>
    static bool IsMapped(string map) => !File.Exists($"/proc/self/{map}") || File.ReadLines($"/proc/self/{map}")
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(number => ulong.Parse(number, CultureInfo.InvariantCulture)).ToArray())
        .Any(range => Id - range[0] < range[2]);
}
