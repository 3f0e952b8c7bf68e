using System.Runtime.InteropServices;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Maps;

/// <summary>The kernel's device-mapper, through <c>/dev/mapper/control</c>.</summary>
sealed class DeviceMapper : IDeviceMapper
{
    public const string Control = "/dev/mapper/control";

    public const nuint ListDevices = 2, DevCreate = 3, DevRemove = 4, DevSuspend = 6, TableLoad = 9, TableStatus = 12;

    /// <summary>
    /// DM_UDEV_PRIMARY_SOURCE_FLAG in the upper half of the udev cookie; without it, udev's rules ignore the device. The lower half is 0,
    /// because a semaphore would outlive a killed node. <see cref="DeviceNodes"/> polls for the device nodes instead.
    /// </summary>
    const uint PrimarySource = 0x40 << 16;

    /// <summary>Disables udev's subsystem, disk and other rules for a tail layer, because a scan of its end would block.</summary>
    const uint NoRules = (0x02 | 0x04 | 0x08) << 16;

    /// <summary>
    /// Lets udev create LVM's symlink but not scan the contents: the host must not assemble a guest's RAID or btrfs on a raw disk.
    /// </summary>
    const uint NoScan = (0x04 | 0x08) << 16;

    static readonly InFlightCounters counters = new("/sys/dev/block");

    readonly DeviceHandle control;
    readonly MapRemovals removals = new(TimeSpan.FromSeconds(5));
    readonly KnownLayers layers = new();
    FileStream? domainLock;

    DeviceMapper(DeviceHandle control) => this.control = control;

    /// <summary>
    /// Opens device-mapper under a per-domain lock. Maps are machine-wide, so two nodes of one domain would remove each other's.
    /// </summary>
    /// <exception cref="Refusal">Another node holds the lock, or device-mapper is unavailable.</exception>
    public static DeviceMapper OpenFor(Guid domain)
    {
        var (mapper, path) = (Open(), LockOf(domain));
        for (var tries = 10; ; tries--)
        {
            try
            {
                mapper.domainLock = LockFile.Take(path);
                return mapper;
            }
            catch (IOException) when (tries > 0)
            {
                // The guard of a previous node process takes the lock briefly to test it.
                Thread.Sleep(50);
            }
            catch (IOException)
            {
                mapper.control.Dispose();
                throw Refusal.Conflict($"another node on this host maps volumes of domain {domain} ({path} is locked). Stop it, "
                    + "or start this one with --activation nbd. A node that was just stopped keeps the lock while a LUN queues its I/O.");
            }
        }
    }

    /// <summary>The path of the lock file held by the node that maps the domain's volumes.</summary>
    public static string LockOf(Guid domain) => $"/run/spm-dm-{domain}.lock";

    /// <exception cref="Refusal">Device-mapper is unavailable in this kernel or container.</exception>
    static DeviceMapper Open()
    {
        var descriptor = Libc.open(Control, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            throw Refusal.Unavailable($"{Control} cannot be opened: {Errno.Text(Marshal.GetLastPInvokeError())}. "
                + "Load the dm_mod kernel module and run as root, or start the node with --activation nbd.");
        }
        return new DeviceMapper(new DeviceHandle(descriptor));
    }

    /// <returns>Null if device-mapper is unavailable.</returns>
    public static DeviceMapper? TryOpen()
    {
        try
        {
            return Open();
        }
        catch (Refusal)
        {
            return null;
        }
    }

    public MapState? Find(string uuid) => Find("", uuid);

    public IReadOnlyList<string> List()
    {
        var answer = Query(ListDevices, "", "", DeviceMapperMessage.WithUuids, "maps cannot be listed")
            ?? throw new IOException("maps cannot be listed.");
        return [.. DeviceMapperMessage.Names(answer).Select(map => map.Uuid ?? Find(map.Name, "")?.Uuid ?? "").Where(uuid => uuid.Length > 0)];
    }

    /// <remarks>Only the holder of the domain's lock creates its layers, so that process lists the kernel's maps only once.</remarks>
    public IReadOnlyList<string> LayersOf(string volumeUuid) => domainLock is null
        ? [.. List().Where(uuid => TailLayers.IsOf(volumeUuid, uuid))] : layers.Of(volumeUuid, List);

    /// <summary>Returns the table and status parameters of a map with a single target.</summary>
    /// <remarks>NoFlush keeps a target from writing before it reports, which could block on failed paths.</remarks>
    /// <returns>Null if there is no such map, or it does not have exactly one target.</returns>
    public (string Name, string Table, string Status)? StatusOf(string uuid)
    {
        var problem = $"map {uuid} cannot be queried";
        return Query(TableStatus, "", uuid, DeviceMapperMessage.StatusTable, problem) is { } table
            && DeviceMapperMessage.Targets(table) is [var loaded]
            && Query(TableStatus, "", uuid, DeviceMapperMessage.NoFlush, problem) is { } status
            && DeviceMapperMessage.Targets(status) is [var now]
            ? (DeviceMapperMessage.State(table, []).Name, loaded.Parameters, now.Parameters)
            : null;
    }

    public void Create(string name, string uuid)
    {
        layers.Add(uuid);
        Require(Call(DevCreate, DeviceMapperMessage.Build(name, uuid, 0, 0, [], 0)).Errno, $"map {name} cannot be created");
    }

    public void Load(string uuid, IReadOnlyList<MapTarget> table, bool readOnly) =>
        Require(Call(TableLoad, DeviceMapperMessage.Build("", uuid, readOnly ? DeviceMapperMessage.ReadOnly : 0, 0, table, 0)).Errno, $"the table of map {uuid} cannot be loaded");

    public void Resume(string uuid) =>
        // SkipLockFs: the host does not mount guest disks, so there is no file system to freeze during the table swap.
        Require(Call(DevSuspend, DeviceMapperMessage.Build("", uuid, DeviceMapperMessage.SkipLockFs, Cookie(uuid), [], 0)).Errno, $"map {uuid} cannot be resumed");

    public void Suspend(string uuid) =>
        Require(Call(DevSuspend, DeviceMapperMessage.Build("", uuid, DeviceMapperMessage.Suspended | DeviceMapperMessage.SkipLockFs | DeviceMapperMessage.NoFlush, 0, [], 0)).Errno, $"map {uuid} cannot be suspended");

    public InFlight InFlight(string number) => counters.Read(number);

    public IReadOnlyList<string> StuckRemovals => removals.Stuck;

    public bool Remove(string uuid) => Remove(uuid, 0);

    public void RemoveWhenClosed(string uuid) => Remove(uuid, DeviceMapperMessage.DeferredRemove);

    bool Remove(string uuid, uint flags)
    {
        var errno = removals.Run(uuid, () => Call(DevRemove, DeviceMapperMessage.Build("", uuid, flags, Cookie(uuid), [], 0)).Errno);
        if (errno is Errno.EBUSY)
        {
            return false;
        }
        if (errno != Errno.ENXIO)
        {
            Require(errno, $"map {uuid} cannot be removed");
        }
        if (flags != DeviceMapperMessage.DeferredRemove)
        {
            layers.Remove(uuid);
        }
        return true;
    }

    public string EnsureNodes(MapState map, string group, string volume) => DeviceNodes.Ensure(map, group, volume);

    public string EnsureNode(MapState map) => DeviceNodes.Ensure(map);

    public void RemoveNode(string name) => DeviceNodes.Remove(name);

    public void RemoveNodes(string name, string group, string volume) => DeviceNodes.Remove(name, group, volume);

    static uint Cookie(string uuid) => TailLayers.IsLayer(uuid) ? PrimarySource | NoRules : PrimarySource | NoScan;

    MapState? Find(string name, string uuid)
    {
        if (Query(TableStatus, name, uuid, DeviceMapperMessage.StatusTable, $"map {name}{uuid} cannot be queried") is not { } answer)
        {
            return null;
        }
        var hasLive = (DeviceMapperMessage.Flags(answer) & DeviceMapperMessage.ActivePresent) != 0;
        return DeviceMapperMessage.State(answer, hasLive ? DeviceMapperMessage.Targets(answer) : []);
    }

    /// <summary>Runs a query, retrying with a larger buffer while the kernel reports a truncated reply.</summary>
    /// <returns>Null when there is no such map.</returns>
    byte[]? Query(nuint command, string name, string uuid, uint flags, string problem)
    {
        for (var room = 4 << 10; ; room *= 4)
        {
            var (answer, errno) = Call(command, DeviceMapperMessage.Build(name, uuid, flags, 0, [], room));
            if (errno == Errno.ENXIO)
            {
                return null;
            }
            Require(errno, problem);
            if ((DeviceMapperMessage.Flags(answer) & DeviceMapperMessage.BufferFull) == 0)
            {
                return answer;
            }
        }
    }

    /// <summary>Issues the ioctl. The reply overwrites the message.</summary>
    unsafe (byte[] Answer, int Errno) Call(nuint command, byte[] message)
    {
        var held = false;
        control.DangerousAddRef(ref held);
        try
        {
            fixed (byte* start = message)
            {
                while (Libc.ioctl(control.Descriptor, Libc.DM_IOCTL + command, start) != 0)
                {
                    if (Marshal.GetLastPInvokeError() is var errno and not Errno.EINTR)
                    {
                        return (message, errno);
                    }
                }
            }
            return (message, 0);
        }
        finally
        {
            control.DangerousRelease();
        }
    }

    static void Require(int errno, string what)
    {
        if (errno != 0)
        {
            throw new IOException($"{what}: {Errno.Text(errno)}. See 'dmsetup info' and the kernel log.");
        }
    }
}
