using OvirtSpm.BlockDomain;
using OvirtSpm.BlockPool;
using OvirtSpm.CommonPool;
using OvirtSpm.CommonPool.Hosts;
using OvirtSpm.CommonPool.Images;
using OvirtSpm.Contracts;
using OvirtSpm.FilePool;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.SpmNode.Cluster;
using OvirtSpm.SpmNode.LeaseService;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Offline;
using OvirtSpm.SpmNode.Qemu;
using OvirtSpm.Volumes.Files;
using OvirtSpm.Volumes.Foreign;
using OvirtSpm.Volumes.Sizes;
using OvirtSpm.Volumes.Volume;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The ways to a LUN, to files and to other pools for commands that run without a node.</summary>
static class LunAccess
{
    /// <summary>For verbs that run without a node; what killed ones left there is removed first.</summary>
    internal static readonly Lazy<string> Scratch = new(() =>
    {
        QemuImager.RemoveLeftovers(Path.GetTempPath());
        return Path.GetTempPath();
    });

    /// <param name="path">Of a device or an image file, or <c>wwid:</c> and a LUN's own name.</param>
    /// <param name="devices">Where the domain's other devices are looked for, beside where the host that added them saw them.</param>
    public static ILun OpenLun(string path, bool readOnly, int? sectorSize = null, long minimumBytes = 0, IReadOnlyList<string>? devices = null)
    {
        RefuseDirectory(path, "has no LUN, and this command needs one");
        var byWwid = new LunByWwid();
        var first = byWwid.PathOf(path);
        IReadOnlyList<string> others = [.. (devices ?? []).Concat(KnownDevices).Select(byWwid.PathOf)];
        return new LunSet(Lun.Open(first, readOnly, sectorSize, minimumBytes), new DeviceFinder(others, first, readOnly, sectorSize), ThisHost.BootClock);
    }

    /// <summary>For verbs that take no option of their own.</summary>
    static string[] KnownDevices => Environment.GetEnvironmentVariable("SPM_DEVICES")?.Split(':', StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>Where this host has a device that is named by its path or as <c>wwid:NAME</c>.</summary>
    /// <exception cref="Refusal">No device has that name, or several have.</exception>
    public static string PathOf(string given) => Path.GetFullPath(new LunByWwid().PathOf(given));

    /// <summary>A domain there lies on files.</summary>
    public static bool IsDirectory(string given) => Directory.Exists(given);

    /// <returns>The domain's own directory; null for a LUN.</returns>
    /// <exception cref="Refusal">A directory without a domain, or with several.</exception>
    public static string? DirectoryOf(string given) => DomainPlace.Of(given) is DomainPlace.Directory there ? there.Path : null;

    /// <summary>For what only a volume group can do.</summary>
    /// <param name="why">A clause about "a domain on files", with what to do instead.</param>
    /// <exception cref="Refusal">It is a directory.</exception>
    public static void RefuseDirectory(string given, string why)
    {
        if (IsDirectory(given))
        {
            throw Refusal.Unsupported($"{given} is a directory: a file domain {why}.");
        }
    }

    /// <returns>Null when there is a device to open, whatever is on it, or a directory with a domain.</returns>
    public static string? WhyMissing(string given)
    {
        try
        {
            if (IsDirectory(given) || given.StartsWith(DomainPlace.VolumeGroup, StringComparison.Ordinal))
            {
                DomainPlace.Of(given);
                return null;
            }
            var path = new LunByWwid().PathOf(given);
            return File.Exists(path) ? null : $"{path} does not exist";
        }
        catch (Refusal absent)
        {
            // Of several domains one has to be named: waiting does not help, and opening says so.
            return IsDirectory(given) && absent.Code == RefusalCode.Invalid ? null : absent.Message;
        }
    }

    /// <summary>For settings: disks get other names when they are found in another order, and a share may get a second domain.</summary>
    public static string StableNameOf(string given) => DirectoryOf(given) ?? new LunByWwid().NameOf(given) ?? LvmFolder.NamesOf(given).Stable.FirstOrDefault(Path.GetFullPath(given));

    /// <summary>The same for a device that another host may have to find: a WWID stays as it is.</summary>
    public static string NameOf(string given) => given.StartsWith(LunByWwid.Prefix, StringComparison.Ordinal) ? given : Path.GetFullPath(given);

    public static IImageFile OpenImage(string path) => ImageFile.Open(path);

    /// <exception cref="Refusal">This host uses the LUN for something else.</exception>
    public static DomainCreator Creator(ILun lun)
    {
        DeviceOpening.RefuseUsed(lun.Path);
        return new DomainCreator(lun, ThisHost.BootClock, ThisHost.Choice, Environment.MachineName);
    }

    /// <summary>Makes a domain on files.</summary>
    /// <returns>Its own directory.</returns>
    public static async Task<string> CreateInDirectoryAsync(string parent, FileDomainOptions options)
    {
        using var share = new LinuxShare(parent);
        return Path.Combine(share.Path, await new FileDomainCreator(share, ThisHost.BootClock, ThisHost.Choice).CreateAsync(options));
    }

    /// <summary>Ends the removal of a domain on files that was interrupted.</summary>
    /// <returns>False: there is none.</returns>
    public static async Task<bool> FinishRemovalAsync(string given)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(given));
        if (Path.GetDirectoryName(path) is not { } above || !Directory.Exists(above))
        {
            return false;
        }
        using var parent = new LinuxShare(above);
        return await OfflineShareRemoval.FinishAsync(parent, Path.GetFileName(path));
    }

    /// <summary>Removes a domain on files with all that is in it.</summary>
    /// <param name="path">Its own directory.</param>
    public static async Task RemoveDirectoryAsync(string path, bool yes, bool wait, CancellationToken stop)
    {
        using var parent = new LinuxShare(Path.GetDirectoryName(path)!);
        await new OfflineShareRemoval(() => new LinuxShare(path), parent, OfflinePorts()).RunAsync(Path.GetFileName(path), yes, wait, stop);
    }

    /// <summary>For requests that only read.</summary>
    public static IStoragePool OpenReader(string path, int? sectorSize = null, IReadOnlyList<string>? devices = null) => DomainPlace.Of(path) switch
    {
        DomainPlace.Directory there => new ShareReader(there.Open()),
        DomainPlace.Local local => LocalAccess.Open(local),
        _ => new LunReader(OpenLun(path, readOnly: true, sectorSize, devices: devices)),
    };

    /// <summary>For requests that change a pool which no node runs.</summary>
    public static IStoragePool OpenOfflinePool(string path, bool wait, int? sectorSize = null, IReadOnlyList<string>? devices = null) => DomainPlace.Of(path) switch
    {
        DomainPlace.Directory there => new HookedCommands(new OfflineShare(there.Open, OfflinePorts(), wait), HostHooks.OfShared(there.Path)),
        DomainPlace.Local local => LocalAccess.Open(local),
        _ => new HookedCommands(new OfflineStoragePool(OpenLun(path, readOnly: false, sectorSize, devices: devices), OfflinePorts(), wait), HostHooks.OfShared(null)),
    };

    /// <summary>Disks in and out of a LUN without a node.</summary>
    public static IFileTransfer OpenOfflineTransfer(string path, bool wait, int? sectorSize = null) => DomainPlace.Of(path) switch
    {
        DomainPlace.Directory there => HostHooks.Around(new OfflineShare(there.Open, OfflinePorts(), wait), there.Path, () => OpenReader(path)),
        DomainPlace.Local local => LocalAccess.Open(local),
        _ => HostHooks.Around(new OfflineTransfer(OpenLun(path, readOnly: false, sectorSize), OfflinePorts(), wait), null, () => OpenReader(path, sectorSize)),
    };

    /// <summary>Disks in and out of a pool through its nodes; the files are this host's.</summary>
    public static IFileTransfer OpenRemoteTransfer(string url) => new RemoteTransfer(
        url,
        (source, stop) => QemuTransfer.OpenAsync(new UnixVolumeServer(), Scratch.Value, source, ThisHost.BootClock, stop),
        async (raw, path, format, progress, stop) =>
        {
            using var source = await ImageSource.OpenAsync(raw, DiskFormat.Raw, OpenImage(raw));
            await QemuTransfer.ConvertAsync(new UnixVolumeServer(), Scratch.Value, source, path, format, progress, stop);
        });

    /// <summary>What a file needs as a volume of a domain with oVirt's extents.</summary>
    public static async Task<MeasureReply> MeasureAsync(ImageSource source, CancellationToken stop) => SizeRequirement.Of(
        source.VirtualSizeBytes, await QemuTransfer.MeasureAsync(new UnixVolumeServer(), Scratch.Value, source, VolumeFormat.Cow, stop),
        GrowthPolicy.Default, Volumes.Domain.DomainLimits.ExtentBytes);

    /// <summary>Moves a volume between two domains, as the SPM of both.</summary>
    public static async Task<VolumeReply> MoveAsync(string path, string to, int? sectorSize, string volume, bool wait, IProgress<double> progress, CancellationToken stop)
    {
        var opened = new List<IDisposable>();
        MoveEnd End(string where)
        {
            if (DomainPlace.Of(where) is DomainPlace.Directory there)
            {
                var share = there.Open();
                opened.Add(share);
                return MoveEnd.Of(share);
            }
            var lun = OpenLun(where, readOnly: false, sectorSize);
            opened.Add(lun);
            return MoveEnd.Of(lun);
        }
        try
        {
            return await HostHooks.AroundMoveAsync(
                volume, path, to, sectorSize, () => OfflineMove.RunAsync(End(path), End(to), OfflinePorts(), volume, wait, progress, stop), stop);
        }
        finally
        {
            opened.ForEach(end => end.Dispose());
        }
    }

    /// <summary>Makes a kept text of the metadata current again, as the SPM of a domain that nobody uses.</summary>
    public static async Task<VolumeGroup> RestoreMetadataAsync(string path, int? sectorSize, VolumeGroup kept, bool wait, CancellationToken stop)
    {
        using var lun = OpenLun(path, readOnly: false, sectorSize);
        return await OfflineRestore.RunAsync(lun, OfflinePorts(), kept, wait, stop);
    }

    /// <summary>Makes a domain of oVirt one that may be led from here.</summary>
    public static async Task<PoolDomain> AdoptAsync(ILun lun, AdoptionOptions options, CancellationToken stop) =>
        await OfflineAdoption.RunAsync(lun, OfflinePorts(), options, stop);

    /// <summary>The same for a domain on files.</summary>
    public static async Task<PoolSettings> AdoptDirectoryAsync(string path, AdoptionOptions options, CancellationToken stop)
    {
        using var beside = OvirtLocalLock.Share(path);
        using var share = new LinuxShare(path);
        return await OfflineShareAdoption.RunAsync(share, OfflinePorts(), options, stop);
    }

    /// <summary>Gives a domain on files back to oVirt.</summary>
    /// <returns>False: nothing of ours was there.</returns>
    public static Task<bool> ReleaseDirectoryAsync(string path, bool wait, CancellationToken stop) =>
        new OfflineShareRelease(() => new LinuxShare(path), empty => OvirtLocalLock.Restore(path, empty), OfflinePorts()).RunAsync(wait, stop);

    /// <summary>Gives a domain back to oVirt.</summary>
    public static async Task ReleaseDomainAsync(string path, int? sectorSize, bool wait, CancellationToken stop) =>
        await OfflineRelease.RunAsync(() => OpenLun(path, readOnly: false, sectorSize), OfflinePorts(), wait, stop);

    /// <summary>Takes the space in by which a domain's devices became larger.</summary>
    public static async Task<IReadOnlyList<ResizeDeviceReply>> ResizeDevicesAsync(string path, int? sectorSize, IReadOnlyList<string>? devices, CancellationToken stop) =>
        await OfflineResize.RunAsync(() => OpenLun(path, readOnly: false, sectorSize, devices: devices), OfflinePorts(), stop);

    /// <summary>The leases and records of a pool, on whatever it lies.</summary>
    public static async Task<IControlArea> OpenGroundAsync(string path, bool readOnly, int? sectorSize)
    {
        IDisposable storage;
        if (DomainPlace.Of(path) is DomainPlace.Directory there)
        {
            var share = there.Open();
            storage = share;
            return await OrCloseAsync(async () => await FileDomain.OpenAsync(share, readOnly));
        }
        var lun = OpenLun(path, readOnly, sectorSize);
        storage = lun;
        return await OrCloseAsync(async () => await PoolDomain.OpenAsync(lun));

        async Task<IControlArea> OrCloseAsync(Func<Task<IControlArea>> open)
        {
            try
            {
                return await open();
            }
            catch
            {
                storage.Dispose();
                throw;
            }
        }
    }

    /// <summary>Acts as a host of the pool that holds a host id for verbs, and nothing else.</summary>
    public static async Task<T> AsOfflineHostAsync<T>(
        string path, int? sectorSize, Func<IControlArea, Membership, Task<T>> act, CancellationToken stop)
    {
        using var ground = await OpenGroundAsync(path, readOnly: false, sectorSize);
        return await OfflineHost.RunAsync(ground, OfflinePorts(), act, stop);
    }

    /// <summary>Takes a named lease without a node.</summary>
    public static async Task<OfflineLease> TakeLeaseAsync(string path, int? sectorSize, string name, TimeSpan wait, Action<string> say, CancellationToken stop, bool onlyFromTheDead = false)
    {
        var ground = await OpenGroundAsync(path, readOnly: false, sectorSize);
        try
        {
            return await OfflineLease.TakeAsync(ground, OfflinePorts() with { Say = say }, name, wait, stop, onlyFromTheDead);
        }
        catch
        {
            ground.Dispose();
            throw;
        }
    }

    internal static OfflinePorts OfflinePorts()
    {
        var machine = MachineId.ReadOrRandom();
        return new OfflinePorts(
            ThisHost.BootClock, ThisHost.BootClock, ThisHost.Choice,
            id => new HostIdentity(id, OfflineHostIds.Name(id), "offline", machine, BootId.Read(), "", ThisHost.Revision),
            domain => new QemuImager(domain, new UnixVolumeServer(), Scratch.Value, ThisHost.BootClock),
            note => Console.Error.WriteLine($"spm: {note}"))
        {
            KillTimer = () => new KillTimer(),
        };
    }
}
