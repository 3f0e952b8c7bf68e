using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>Reads and writes the files in <c>/etc/lvm</c>, and lists the names of devices.</summary>
sealed class LvmFolder(string root)
{
    string Folder => Path.Combine(root, "etc/lvm");

    public string Local => Path.Combine(Folder, "lvmlocal.conf");

    /// <summary>The path of the copy of lvmlocal.conf from before the first change.</summary>
    public string Backup => Local + ".before-spm";

    /// <exception cref="Refusal">lvm2 is not installed, or lvmlocal.conf is a symbolic link.</exception>
    public HostFiles Read()
    {
        if (!Directory.Exists(Folder))
        {
            throw Refusal.NotFound($"{Folder} does not exist: this host has no lvm2 that could open a LUN. "
                + "Either nothing needs to be done, or --root is wrong.");
        }
        if (File.Exists(Local) && (File.GetAttributes(Local) & FileAttributes.ReparsePoint) != 0)
        {
            throw Refusal.Conflict(
                $"{Local} is a link; it is neither followed nor replaced. Change its target file with the tool that created it.");
        }
        return new HostFiles(Bytes(Path.Combine(Folder, "lvm.conf")), Bytes(Local), Bytes(Path.Combine(Folder, "devices/system.devices")));
    }

    /// <summary>Replaces lvmlocal.conf atomically, even across a power failure.</summary>
    /// <param name="text">The new contents; null to delete the file.</param>
    /// <param name="keep">Back up the current file, unless a backup already exists.</param>
    public void Write(byte[]? text, bool keep)
    {
        if (keep && File.Exists(Local) && !File.Exists(Backup))
        {
            FileReplacement.Write(Backup, File.ReadAllBytes(Local), File.GetUnixFileMode(Local), replace: true);
        }
        if (text is null)
        {
            File.Delete(Local);
        }
        else
        {
            FileReplacement.Write(Local, text, File.Exists(Local) ? File.GetUnixFileMode(Local) : FileReplacement.Readable, replace: true);
        }
        // The backup is redundant once the file has been restored exactly.
        if (!keep && File.Exists(Backup) && text is not null && File.ReadAllBytes(Backup).AsSpan().SequenceEqual(text))
        {
            File.Delete(Backup);
        }
    }

    /// <param name="path">The device path as the user specified it.</param>
    public static (IReadOnlyList<string> Names, IReadOnlyList<string> Stable) NamesOf(string path)
    {
        var given = Path.GetFullPath(path);
        var device = Target(given);
        List<string> names = [.. ((string[])["/dev/mapper", .. Folders()]).Where(Directory.Exists).SelectMany(Directory.EnumerateFileSystemEntries).Where(name => Target(name) == device)];
        return ([.. names.Append(given).Append(device).Distinct()], [.. names.Append(given).Where(IsStable).Distinct().Order(StringComparer.Ordinal)]);
    }

    static IEnumerable<string> Folders() => Directory.Exists("/dev/disk") ? Directory.EnumerateDirectories("/dev/disk") : [];

    /// <summary>Whether a name derives from the device's identity rather than from the order of discovery.</summary>
    static bool IsStable(string name) => name.Contains("/disk/by-id/", StringComparison.Ordinal) || name.StartsWith("/dev/mapper/", StringComparison.Ordinal);

    static string Target(string path) => RealPath.Of(path) ?? path;

    static byte[]? Bytes(string path) => File.Exists(path) ? File.ReadAllBytes(path) : null;
}
