using System.Collections.Concurrent;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Adds the LUKS headers to what <see cref="BackingDevice"/> knows, and explains locked LUNs. It never handles a key.</summary>
static class LuksDevices
{
    static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(3);

    static readonly KernelMultipath Multipath = new(new MultipathDaemon(TimeProvider.System));

    /// <summary>The last read of each LUN. One that hangs is not followed by another.</summary>
    static readonly ConcurrentDictionary<string, SharedRun<Task<LuksHeader?>>> reads = [];

    /// <param name="paths">The devices of a domain. Files are left out, because their encryption is the file system's matter.</param>
    /// <param name="seen">A node's folder with a file for each header that it has seen below the opened device.</param>
    public static async Task<DomainEncryption> ReadAsync(IEnumerable<string> paths, string? seen = null)
    {
        List<(string, CryptLayer?)> devices = [];
        foreach (var path in paths.Where(IsDevice))
        {
            devices.Add((path, await LayerOfAsync(path, seen)));
        }
        return new DomainEncryption(devices);
    }

    /// <returns>Null unless the device is encrypted.</returns>
    public static async Task<CryptLayer?> LayerOfAsync(string path, string? seen = null)
    {
        var crypt = BackingDevice.Of(path).Crypt;
        if (crypt is null || await HeaderOfAsync(crypt.Lun) is not (true, var header))
        {
            return crypt;
        }
        var mark = seen is null || crypt.Uuid is null ? null : Path.Combine(seen, $"{crypt.Uuid}");
        if (mark is not null && header?.Uuid == crypt.Uuid && !File.Exists(mark))
        {
            Directory.CreateDirectory(seen!);
            await File.WriteAllBytesAsync(mark, []);
        }
        return crypt.With(header, hadHeader: File.Exists(mark));
    }

    public static async Task<bool> IsLockedAsync(string path) =>
        IsDevice(path) && BackingDevice.Of(path).OpenedAs is null && (await HeaderOfAsync(path)).Header is not null;

    /// <exception cref="Refusal">The path is the LUN below a dm-crypt device.</exception>
    public static void RefuseOpened(string path)
    {
        if (BackingDevice.Of(path).OpenedAs is { } opened)
        {
            throw Refusal.Conflict($"{path} is encrypted, and is open as {opened}. Specify that device instead.");
        }
    }

    /// <summary>Explains why a device is missing, if it may be a dm-crypt device that has not been opened.</summary>
    /// <returns>Null if nothing points to encryption.</returns>
    public static async Task<string?> WhyAbsentAsync(string path, string crypttab = "/etc/crypttab")
    {
        if (MapNameOf(path) is not { } name)
        {
            return null;
        }
        if (SourceOf(name, crypttab) is { } source)
        {
            var isAbsent = Path.IsPathRooted(source) && !File.Exists(source);
            return isAbsent ? $"{path} is encrypted, and stays locked until its LUN {source} is connected"
                : $"{path} is encrypted, and is locked. Open it with 'systemctl start {Shell.Word(UnitOf(name))}'";
        }
        foreach (var lun in new LunCandidates().Paths())
        {
            if (await IsLockedAsync(lun))
            {
                return $"{path} does not exist, and {lun} is encrypted with LUKS and is locked. If that is its LUN, open it with "
                    + LuksHeader.OpenCommand(lun, name);
            }
        }
        return !path.Contains(BackingDevice.CryptPrefix, StringComparison.Ordinal) ? null
            : $"{path} is encrypted, and is locked. Connect its LUN, and open it with {LuksHeader.OpenCommand("LUN", name)}";
    }

    /// <returns>The name under which cryptsetup would provide this path; null if it would not.</returns>
    static string? MapNameOf(string path) => (Path.GetDirectoryName(path), Path.GetFileName(path)) switch
    {
        ("/dev/mapper", var name) => name,
        ("/dev/disk/by-id", var link) when link.Split('-', 3) is ["dm", "name", var name] => name,
        ("/dev/disk/by-id", var link) when link.Split('-', 6) is ["dm", "uuid", "CRYPT", _, _, var name] => name,
        _ => null,
    };

    /// <summary>A line of crypttab begins with the name and the encrypted device.</summary>
    static string? SourceOf(string name, string crypttab) => (Sysfs.Text(crypttab) ?? "").Split('\n')
        .Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
        .FirstOrDefault(fields => fields.Length > 1 && fields[0] == name)?[1];

    static string UnitOf(string name) => $"systemd-cryptsetup@{name.Replace("-", @"\x2d", StringComparison.Ordinal)}";

    static bool IsDevice(string path) => DeviceOpening.NumberOf(path) is not null;

    static async Task<(bool HasAnswered, LuksHeader? Header)> HeaderOfAsync(string lun)
    {
        // A queued read would delay the end of this process.
        if (Multipath.Find(lun) is { Usable: 0 })
        {
            return (false, null);
        }
        var read = reads.GetOrAdd(lun, _ => new()).Join(() => ReadHeaderAsync(lun));
        try
        {
            return (true, await read.WaitAsync(ReadLimit, TimeProvider.System));
        }
        catch (Exception silent) when (silent is TimeoutException or IOException)
        {
            return (false, null);
        }
    }

    static Task<LuksHeader?> ReadHeaderAsync(string lun) => Task.Run(async () =>
    {
        using var device = DirectBlockDevice.Open(lun, readOnly: true);
        return await LuksHeader.ReadAsync(new PvArea(device.OpenLane("probe", threads: 1)));
    });
}
