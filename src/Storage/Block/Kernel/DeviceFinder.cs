using System.Collections.Concurrent;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Looks for devices of a domain by the uuid in their label, never by their name.</summary>
/// <param name="given">Paths, directories, and patterns with * and ? in the last part.</param>
/// <param name="first">The domain's first LUN, which is excluded from the search.</param>
sealed class DeviceFinder(IReadOnlyList<string> given, string first, bool readOnly, int? sectorSize, TimeProvider clock) : IDeviceFinder
{
    static readonly string[] WwidLinks = ["dm-uuid-mpath-", "wwn-", "scsi-3", "nvme-eui.", "nvme-uuid."];

    /// <summary>A candidate that queues its I/O must not hide the other LUNs. After this time, it counts as one that fails.</summary>
    static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(10);

    static readonly KernelMultipath Multipath = new(new MultipathDaemon(TimeProvider.System));

    /// <summary>The reads that have exceeded that limit, by path. Such a path gets no further one.</summary>
    readonly ConcurrentDictionary<string, Task> hanging = [];

    /// <summary>Other devices of the domain, by the path they were opened under.</summary>
    readonly ConcurrentDictionary<string, bool> used = [];

    /// <summary>Reads the UUID in a device's label, given its path and sector size.</summary>
    public Func<string, int?, Task<LvmUuid?>> ReadUuid { get; init; } = ReadUuidAsync;

    public async Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint)
    {
        var candidates = Paths().ToList();
        if (Path.IsPathFullyQualified(hint))
        {
            candidates.Add(hint);
        }
        ILun? found = null;
        var identity = "";
        var problem = candidates.Count == 0 ? "specify its path with --device"
            : "none of the devices configured on this host carries its label";
        foreach (var path in candidates.Select(Opened).Distinct().Where(path => Path.GetFullPath(path) != Path.GetFullPath(first)))
        {
            // A queued read would delay the other candidates, and the end of this process.
            if (HasNoPath(path))
            {
                problem = $"{path} has no usable path";
                continue;
            }
            if (await OpenIfAsync(path, pv, ProbeLimit) is not { } device)
            {
                continue;
            }
            var its = DeviceOpening.IdentityOf(path);
            if (found is null)
            {
                (found, identity) = (device, its);
                continue;
            }
            device.Dispose();
            if (its != identity)
            {
                // One may be a path of a multipath device, or a clone of the LUN. Writing to the wrong one would lose data.
                problem =
                    $"{found.Path} and {path} both carry its label and are different devices: specify exactly one of them with --device";
                found.Dispose();
                return (null, problem);
            }
        }
        if (found is not null)
        {
            used[Path.GetFullPath(found.Path)] = true;
        }
        else if (await LuksDevices.IsLockedAsync(hint))
        {
            problem = "it is encrypted with LUKS, and is locked: open it with cryptsetup";
        }
        return (found, problem);
    }

    public async Task<bool> IsCloneAsync(PhysicalVolume recorded)
    {
        var hint = recorded.DeviceHint;
        var isAnotherDevice = File.Exists(hint) && !IsSame(first, hint) && new DeviceStack().Overlap(hint, first) is null;
        using var original = isAnotherDevice ? await OpenIfAsync(hint, recorded.Uuid, Timeout.InfiniteTimeSpan) : null;
        return original is not null;
    }

    public ILun Open(string path)
    {
        var wanted = Path.GetFullPath(new LunByWwid().PathOf(path));
        LuksDevices.RefuseOpened(wanted);
        if (!Paths().Any(one => Path.GetFullPath(one) == wanted) && new LunByWwid().NameOf(wanted) is null)
        {
            throw Refusal.Conflict(
                $"{path} has no WWID and is not one of the devices configured on this host. "
                    + $"Start its node with --device {Shell.Word(path)}.");
        }
        foreach (var other in used.Keys.Where(other => other != wanted).Append(first))
        {
            if (new DeviceStack().Overlap(wanted, other) is { } cycle)
            {
                throw Refusal.Conflict(
                    $"cannot use {path}: {cycle}. Volumes would overlap; nothing was written. Specify a separate device.");
            }
        }
        DeviceOpening.RefuseUsed(wanted);
        var opened = Lun.Open(wanted, readOnly, sectorSize);
        used[wanted] = true;
        return opened;
    }

    /// <remarks>An encrypted device is named by its LUN, because each host may open that under another name.</remarks>
    public string SharedNameOf(string path) => new LunByWwid().NameOf(path) is null ? path : LvmFolder.NamesOf(LunOf(path)).Stable
        .FirstOrDefault(name => WwidLinks.Any(link => name.StartsWith($"/dev/disk/by-id/{link}", StringComparison.Ordinal)), path);

    public Task<DomainEncryption> EncryptionOfAsync(IEnumerable<string> paths) => LuksDevices.ReadAsync(paths);

    public bool IsSame(string typed, string path) => new LunByWwid().PathOf(typed) is var given
        && (given == path || File.Exists(given) && File.Exists(path)
            && DeviceOpening.IdentityOf(Opened(given)) == DeviceOpening.IdentityOf(Opened(path)));

    public bool HasNoPath(string path) => Multipath.Find(path) is { Usable: 0 };

    static string Opened(string path) => BackingDevice.Of(path).OpenedAs ?? path;

    static string LunOf(string path) => BackingDevice.Of(path) is { IsEncrypted: true } encrypted ? encrypted.LunPath : path;

    IEnumerable<string> Paths() => given.SelectMany(Expand);

    static IEnumerable<string> Expand(string path)
    {
        var isPattern = Path.GetFileName(path).IndexOfAny(['*', '?']) >= 0;
        var folder = Directory.Exists(path) ? path : isPattern ? Path.GetDirectoryName(Path.GetFullPath(path))! : null;
        return folder is null ? [path]
            : Directory.Exists(folder) ? Directory.EnumerateFiles(folder, isPattern ? Path.GetFileName(path) : "*").Order(StringComparer.Ordinal)
            : [];
    }

    async Task<ILun?> OpenIfAsync(string path, LvmUuid pv, TimeSpan limit)
    {
        if (hanging.TryGetValue(path, out var earlier) && !earlier.IsCompleted && limit != Timeout.InfiniteTimeSpan)
        {
            return null;
        }
        var reading = ReadUuid(path, sectorSize);
        try
        {
            return await reading.WaitAsync(limit, clock) == pv ? Lun.Open(path, readOnly, sectorSize) : null;
        }
        catch (TimeoutException)
        {
            hanging[path] = reading;
            return null;
        }
        catch (Exception unusable) when (unusable is DeviceRefusedException or Refusal or IOException)
        {
            return null; // a device that cannot be opened or read is not a candidate
        }
    }

    static Task<LvmUuid?> ReadUuidAsync(string path, int? sectorSize) => Task.Run(async () =>
    {
        using var probe = DirectBlockDevice.Open(path, readOnly: true, sectorSize);
        return (await NewPhysicalVolume.ReadLabelAsync(new PvArea(probe.OpenLane("probe", threads: 1))))?.PvUuid;
    });
}
