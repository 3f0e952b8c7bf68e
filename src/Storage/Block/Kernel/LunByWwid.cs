using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>A LUN by the name that the storage itself gives it, whatever this host calls it: <c>wwid:3600…</c>.</summary>
/// <param name="sysfs">Another tree in its place, for tests.</param>
sealed class LunByWwid(string sysfs = "/sys")
{
    public const string Prefix = "wwid:";

    /// <returns>The device's path: the multipath device where there is one. What is no wwid stays as it is.</returns>
    /// <exception cref="Refusal">No device has it, or several have and nothing joins them.</exception>
    public string PathOf(string given)
    {
        if (!given.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return given;
        }
        var wanted = Normal(given[Prefix.Length..]);
        var paths = new List<string>();
        foreach (var device in Sysfs.BlockDevices(sysfs))
        {
            if (Sysfs.MultipathWwid(device) is { } joined && Normal(joined) == wanted)
            {
                return Sysfs.MapperPath(device);
            }
            if (OwnWwid(device) is { Length: > 0 } own && Normal(own) == wanted)
            {
                paths.Add("/dev/" + Path.GetFileName(device));
            }
        }
        return paths switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound(
                $"no device on this host has the WWID '{given[Prefix.Length..]}'. Check that the LUN is mapped to this host and logged in "
                    + "(multipath -ll, iscsiadm -m session)."),
            _ => throw Refusal.Conflict(
                $"{string.Join(" and ", paths)} are paths to the LUN '{given[Prefix.Length..]}', but no multipath device combines them. "
                    + "Start multipathd, or specify one path to use it alone."),
        };
    }

    /// <returns>A name that another host with this LUN can use, too; null when the storage gave it none.</returns>
    public string? NameOf(string given)
    {
        if (given.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return given;
        }
        var device = Sysfs.DirectoryOf(Path.GetFullPath(given), sysfs);
        if (Sysfs.MultipathWwid(device) is { } joined)
        {
            // At boot one path is there before the multipath device is: by its WWID that path would be taken.
            var link = $"/dev/disk/by-id/dm-uuid-{Sysfs.Multipath}{joined}";
            return File.Exists(link) ? link : Sysfs.MapperPath(device);
        }
        // What an emulated disk says of itself may have blanks, and need not be its own.
        return OwnWwid(device) is { Length: > 0 } wwid && !wwid.Any(char.IsWhiteSpace) ? Prefix + wwid : null;
    }

    /// <summary>A SCSI disk has it in another place than an NVMe one.</summary>
    static string? OwnWwid(string device) => Sysfs.Text($"{device}/device/wwid") is { Length: > 0 } scsi ? scsi : Sysfs.Text($"{device}/wwid");

    /// <summary>udev and multipath put the kind of the name as a digit in front, the kernel as a word.</summary>
    static string Normal(string wwid) => wwid switch
    {
        ['n', 'a', 'a', '.', .. var rest] => "3" + rest,
        ['e', 'u', 'i', '.', .. var rest] => "2" + rest,
        _ => wwid,
    };
}
