using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>Reads device attributes from sysfs.</summary>
static class Sysfs
{
    /// <summary>The prefix of the WWID in a multipath device's device-mapper UUID.</summary>
    public const string Multipath = "mpath-";

    /// <summary>The directories of all block devices. The paths to an NVMe namespace are left out: they have no device node.</summary>
    public static IEnumerable<string> BlockDevices(string sysfs)
    {
        var devices = Directory.Exists($"{sysfs}/block") ? Directory.GetFileSystemEntries($"{sysfs}/block") : [];
        return devices.Where(device => Text($"{device}/hidden") != "1").Order(StringComparer.Ordinal);
    }

    /// <summary>The sysfs directory of a block device, following symbolic links.</summary>
    /// <remarks>For any other path, the directory does not exist.</remarks>
    public static string DirectoryOf(string path, string sysfs = "/sys")
    {
        // Without udev, an entry of /dev/mapper is a device node instead of a link.
        if (DeviceOpening.NumberOf(path) is { } number && Directory.Exists($"{sysfs}/dev/block/{number}"))
        {
            return $"{sysfs}/dev/block/{number}";
        }
        return $"{sysfs}/class/block/{(DeviceOpening.IsFile(path) ? "none" : Path.GetFileName(TargetOf(path)))}";
    }

    /// <summary>The directories of the devices that hold a device, or that it is built on.</summary>
    /// <param name="direction"><c>holders</c> or <c>slaves</c>.</param>
    public static List<string> Linked(string device, string direction, string sysfs = "/sys")
    {
        try
        {
            var names = Directory.GetFileSystemEntries($"{device}/{direction}").Select(Path.GetFileName).Order(StringComparer.Ordinal);
            return [.. names.Select(name => $"{sysfs}/class/block/{name}")];
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Follows symbolic links. A path that does not exist is returned unchanged.</summary>
    public static string TargetOf(string path) => RealPath.Of(path) ?? path;

    /// <returns>Null when there is no such file, or it cannot be read.</returns>
    public static string? Text(string path)
    {
        try
        {
            return File.ReadAllText(path).Trim();
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <param name="device">The device's sysfs directory.</param>
    /// <returns>The LUN's WWID, or null if this is not a multipath device.</returns>
    public static string? MultipathWwid(string device) =>
        Text($"{device}/dm/uuid") is { } uuid && uuid.StartsWith(Multipath, StringComparison.Ordinal) ? uuid[Multipath.Length..] : null;

    /// <summary>The <c>/dev/mapper</c> path for a device's sysfs directory.</summary>
    public static string MapperPath(string device) => "/dev/mapper/" + Text($"{device}/dm/name");

    /// <summary>The path of any block device, given its sysfs directory.</summary>
    public static string DevicePath(string device) =>
        Directory.Exists($"{device}/dm") ? MapperPath(device) : "/dev/" + Path.GetFileName(TargetOf(device));
}
