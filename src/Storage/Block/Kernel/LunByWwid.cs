using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Finds a LUN by its WWID (<c>wwid:3600…</c>), which is independent of the device names on this host.</summary>
/// <param name="sysfs">The root of sysfs; tests pass another directory.</param>
sealed class LunByWwid(string sysfs = "/sys")
{
    public const string Prefix = "wwid:";

    /// <returns>
    /// The device's path, preferring the multipath device, and a dm-crypt device above that. An address without the prefix is returned
    /// unchanged.
    /// </returns>
    /// <exception cref="Refusal">No device has the WWID, or several have it and no multipath device combines them.</exception>
    public string PathOf(string given)
    {
        if (!given.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return given;
        }
        var wanted = Normal(given[Prefix.Length..]);
        if (MapOf(wanted) is { } map)
        {
            return new BackingDevice(map, sysfs).OpenedAs ?? Sysfs.MapperPath(map);
        }
        var paths = new List<string>();
        foreach (var device in Sysfs.BlockDevices(sysfs))
        {
            if (OwnWwid(device) is { Length: > 0 } own && Normal(own) == wanted)
            {
                paths.Add(new BackingDevice(device, sysfs).OpenedAs ?? "/dev/" + Path.GetFileName(device));
            }
        }
        return paths switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound(
                $"no device on this host has the WWID '{given[Prefix.Length..]}'. Check that the LUN is mapped to this host and logged in "
                    + "(multipath -ll, iscsiadm -m session, nvme list-subsys)."),
            _ => throw Refusal.Conflict(
                $"{string.Join(" and ", paths)} are paths to the LUN '{given[Prefix.Length..]}', but no multipath device combines them. "
                    + "Start multipathd, or specify one path to use it alone."),
        };
    }

    /// <returns>A name that is also valid on other hosts with this LUN; null if the device has no usable WWID.</returns>
    public string? NameOf(string given)
    {
        if (!given.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return NameOfDevice(Sysfs.DirectoryOf(Path.GetFullPath(given), sysfs));
        }
        var map = MapOf(Normal(given[Prefix.Length..]));
        return map is null || new BackingDevice(map, sysfs).OpenedAs is not null ? given : NameOfDevice(map);
    }

    /// <param name="device">A device's sysfs directory.</param>
    /// <returns>The multipath device of the LUN to which that device is a single path; null if there is none.</returns>
    public string? MapBeside(string device) =>
        OwnWwid(device) is { Length: > 0 } wwid && MapOf(Normal(wwid)) is { } map ? MapLinkOf(map) : null;

    string? NameOfDevice(string device)
    {
        if (new BackingDevice(device, sysfs) is { IsEncrypted: true } encrypted)
        {
            return NameOfDevice(encrypted.Lun) is null ? null : MapLinkOf(device);
        }
        if (Sysfs.MultipathWwid(device) is not null)
        {
            // Name the multipath device itself. At boot, a single path appears first, and a lookup by WWID would select that path.
            return MapLinkOf(device);
        }
        // The WWID of an emulated disk may contain spaces, and need not be unique.
        return OwnWwid(device) is { Length: > 0 } wwid && !wwid.Any(char.IsWhiteSpace) ? Prefix + wwid : null;
    }

    static string MapLinkOf(string map)
    {
        var link = $"/dev/disk/by-id/dm-uuid-{Sysfs.Text($"{map}/dm/uuid")}";
        return File.Exists(link) ? link : Sysfs.MapperPath(map);
    }

    string? MapOf(string wwid) =>
        Sysfs.BlockDevices(sysfs).FirstOrDefault(device => Sysfs.MultipathWwid(device) is { } joined && Normal(joined) == wwid);

    /// <summary>SCSI and NVMe disks expose the WWID at different sysfs paths.</summary>
    static string? OwnWwid(string device) => Sysfs.Text($"{device}/device/wwid") is { Length: > 0 } scsi ? scsi : Sysfs.Text($"{device}/wwid");

    /// <summary>Converts the kernel's type prefix (naa., eui.) to the digit that udev and multipath use.</summary>
    static string Normal(string wwid) => wwid switch
    {
        ['n', 'a', 'a', '.', .. var rest] => "3" + rest,
        ['e', 'u', 'i', '.', .. var rest] => "2" + rest,
        _ => wwid,
    };
}
