using System.Globalization;

namespace OvirtSpm.Qemu;

/// <summary>The user as whom QEMU's tools read images: one who owns nothing, and may open only the sockets that are made for them.</summary>
/// <remarks>
/// The second wall behind <see cref="VolumeHeader"/>: an image that deceives both readers, ours and QEMU's, still reaches no file of
/// root. Without root, or in a container that may not change users, the tools run as this program does.
/// No account has this number: 65520 to 65533 are unused (systemd, UIDS-GIDS). Not <c>nobody</c>, as whom other services run.
/// </remarks>
static class ToolUser
{
    const uint Id = 65533;

    /// <summary>CHOWN, DAC_OVERRIDE, KILL, SETGID, SETUID: to change the user, and to reach what it makes.</summary>
    const ulong Needed = 1 << 0 | 1 << 1 | 1 << 5 | 1 << 6 | 1 << 7;

    const UnixFileMode Everything = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;

    static readonly bool exists = Native.geteuid() == 0 && (Capabilities() & Needed) == Needed && IsMapped("uid_map") && IsMapped("gid_map");

    /// <summary>For setpriv.</summary>
    public static string[] Options => exists ? ["--reuid", $"{Id}", "--regid", $"{Id}", "--clear-groups", "--no-new-privs"] : [];

    /// <summary>Lets the tools make sockets there. What this program makes there they can neither remove nor replace.</summary>
    public static void AdmitTo(string directory)
    {
        if (exists)
        {
            Give(directory, Everything | UnixFileMode.StickyBit);
        }
    }

    /// <summary>Lets the tools open a socket in such a directory.</summary>
    /// <remarks>By its owner, not by a setgid bit on the directory: hardened services may set none, and without CAP_FSETID the kernel drops it silently.</remarks>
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

    /// <remarks>A kernel without user namespaces has no such file.</remarks>
    static bool IsMapped(string map) => !File.Exists($"/proc/self/{map}") || File.ReadLines($"/proc/self/{map}")
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(number => ulong.Parse(number, CultureInfo.InvariantCulture)).ToArray())
        .Any(range => Id - range[0] < range[2]);
}
