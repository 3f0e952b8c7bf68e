using System.Collections.Concurrent;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Storage.Block.Domain.Paths;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Reads the state of multipath devices from sysfs and device-mapper, and their configuration from multipathd.</summary>
/// <remarks>The kernel's state determines what happens to I/O, and can be read without the daemon.</remarks>
sealed class KernelMultipath(MultipathDaemon daemon) : IMultipath
{
    readonly Lazy<DeviceMapper?> mapper = new(DeviceMapper.TryOpen);
    readonly ConcurrentDictionary<string, string?> wwids = [];

    public MultipathMap? Find(string path)
    {
        try
        {
            var lun = BackingDevice.Of(path).Lun;
            if (Directory.Exists(lun) && NvmeMultipath.Find(lun) is { } nvme)
            {
                return nvme;
            }
            return WwidOf(path, lun) is { } wwid && mapper.Value?.StatusOf(Sysfs.Multipath + wwid) is { } state
                ? MultipathMap.Parse(state.Name, wwid, state.Table, state.Status, NameOf)
                : null;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null; // not a device-mapper device, or removed in the meantime
        }
    }

    public string? MapOver(string path) => new DeviceStack().MultipathOver(path);

    public Task<QueueLimit> QueueLimitAsync(MultipathMap map, CancellationToken stop) =>
        map.NvmeLimit is { } known ? Task.FromResult(known) : daemon.QueueLimitAsync(map.Name, stop);

    /// <summary>A new alias removes a map's path, while the node keeps the device open.</summary>
    string? WwidOf(string path, string lun)
    {
        if (File.Exists(path))
        {
            wwids[path] = Sysfs.MultipathWwid(lun);
        }
        return wwids.GetValueOrDefault(path);
    }

    static string NameOf(string number) => Path.GetFileName(Sysfs.TargetOf($"/sys/dev/block/{number}"));
}
