using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>The device-mapper devices of a linked volume.</summary>
/// <remarks>
/// <code>
/// /dev/mapper/spm-VOLUME        thin POOL ID NBD    opened by guests; the template is its external origin
/// /dev/mapper/spm-VOLUME-keep   linear, one sector  the keeper, which holds lvm2's device open
/// /dev/GROUP/VOLUME             thin POOL ID        lvm2's device; unusable, as it reads zeros instead of the template
/// </code>
/// Without the keeper, 'lvremove' would remove a volume in use from the metadata, fail in the kernel, and leave a pool that cannot be
/// grown. The UUIDs have the form of LVM's internal layers, so that lvm2 does not scan a guest's disk for physical volumes.
/// </remarks>
sealed class LinkedMaps(DeviceMapper kernel)
{
    const string Guest = "-spmlink", Keeper = "-spmkeep";

    const int SectorBytes = 512;

    public static string NameOf(Guid volume) => $"spm-{volume}";

    /// <summary>The device that guests open; null if the volume is not attached.</summary>
    /// <param name="own">The uuid of lvm2's map.</param>
    public MapState? Find(string own) => kernel.Find(own + Guest);

    /// <summary>Creates the devices, completing any that a crash has left, or applies a new size.</summary>
    /// <param name="own">The UUID of lvm2's map, which must exist.</param>
    /// <param name="pool">The UUID of the pool's map.</param>
    /// <param name="template">The device number of the template's NBD device.</param>
    /// <returns>The path for guests.</returns>
    /// <exception cref="Refusal">A device is open with a different table or access mode.</exception>
    public string Ensure(Guid volume, string own, string pool, string template, long sizeBytes, bool readOnly)
    {
        var below = kernel.Find(own) ?? throw new IOException($"another program immediately removed the map of volume {volume}.");
        var number = below.Live is [{ Type: "thin" } line] && line.Parameters.Split(' ') is [_, var id] ? id
            : throw Refusal.Conflict($"volume {volume} is mapped, but not as a thin volume: see 'dmsetup table {Shell.Word(below.Name)}'.");
        Ensure(own + Keeper, NameOf(volume) + "-keep", new MapTarget(0, 1, "linear", $"{below.Number} 0"), readOnly: true);
        var poolNumber = kernel.Find(pool)?.Number ?? throw Refusal.Unavailable("the thin pool is not active.");
        Ensure(own + Guest, NameOf(volume), new MapTarget(0, sizeBytes / SectorBytes, "thin", $"{poolNumber} {number} {template}"),
            readOnly);
        var map = Find(own) ?? throw new IOException($"another program immediately removed the map of volume {volume}.");
        // Disable discards: a discarded range would read as the template again, even if the guest had zeroed it.
        File.WriteAllText($"/sys/dev/block/{map.Number}/queue/discard_max_bytes", "0");
        return kernel.EnsureNode(map);
    }

    /// <returns>False if one of the devices is open.</returns>
    public bool TryRemove(Guid volume, string own)
    {
        if (!kernel.Remove(own + Guest))
        {
            return false;
        }
        kernel.RemoveNode(NameOf(volume));
        if (!kernel.Remove(own + Keeper))
        {
            return false;
        }
        kernel.RemoveNode(NameOf(volume) + "-keep");
        return true;
    }

    void Ensure(string uuid, string name, MapTarget wanted, bool readOnly)
    {
        var there = kernel.Find(uuid);
        bool DiffersAtMostInSize(MapState map) =>
            map.ReadOnly == readOnly && map.Live is [var live] && live with { LengthSectors = wanted.LengthSectors } == wanted;
        if (there is { HasLive: true, OpenCount: > 0 } && !DiffersAtMostInSize(there))
        {
            throw Refusal.Conflict($"map {name} is open and out of date: stop the program that uses it first.");
        }
        var isUpToDate = there is { HasLive: true, IsSuspended: false, HasInactive: false } && there.ReadOnly == readOnly
            && there.Live is [var same] && same == wanted;
        if (isUpToDate)
        {
            return;
        }
        if (there is null)
        {
            kernel.Create(name, uuid);
        }
        kernel.Load(uuid, [wanted], readOnly);
        kernel.Resume(uuid);
    }
}
