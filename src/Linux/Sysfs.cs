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
    public static string DirectoryOf(string path, string sysfs = "/sys")
    {
        var target = File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path : path;
        return $"{sysfs}/class/block/{Path.GetFileName(target)}";
    }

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
}
