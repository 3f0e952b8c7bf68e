using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>The kernel's maps of a volume that is linked to its template.</summary>
/// <remarks><code>
/// /dev/mapper/spm-VOLUME        thin POOL ID NBD    what guests open: their own writes, and below them the template
/// /dev/mapper/spm-VOLUME-keep   linear, one sector  holds the next one open
/// /dev/GROUP/VOLUME             thin POOL ID        lvm2's own: reads zeros where the template belongs, and is for nobody
/// </code>
/// Without the keeper 'lvremove' would take a volume out of the group while its guest writes, fail in the kernel, and leave a pool that cannot be grown.
/// The uuids are written as LVM writes those of its layers: lvm2 does not look for devices of its own in a guest's disk.
/// </remarks>
sealed class LinkedMaps(DeviceMapper kernel)
{
    const string Guest = "-spmlink", Keeper = "-spmkeep";

    const int SectorBytes = 512;

    public static string NameOf(Guid volume) => $"spm-{volume}";

    /// <summary>What guests open; null: it is not attached.</summary>
    /// <param name="own">The uuid of lvm2's map.</param>
    public MapState? Find(string own) => kernel.Find(own + Guest);

    /// <summary>Goes on where a crash has left it, and takes over a new size.</summary>
    /// <param name="own">The uuid of lvm2's map, which is there.</param>
    /// <param name="pool">The uuid of the pool's.</param>
    /// <param name="template">The number of the device that reads as the template.</param>
    /// <returns>The path for guests.</returns>
    /// <exception cref="Refusal">It is open as something else.</exception>
    public string Make(Guid volume, string own, string pool, string template, long sizeBytes, bool readOnly)
    {
        var below = kernel.Find(own) ?? throw new IOException($"another program immediately removed the map of volume {volume}.");
        var number = below.Live is [{ Type: "thin" } line] && line.Parameters.Split(' ') is [_, var id] ? id
            : throw Refusal.Conflict($"volume {volume} is mapped, but not as a thin volume: see 'dmsetup table {below.Name}'.");
        Make(own + Keeper, NameOf(volume) + "-keep", new MapTarget(0, 1, "linear", $"{below.Number} 0"), readOnly: true);
        var poolNumber = kernel.Find(pool)?.Number ?? throw Refusal.Unavailable("the thin pool is not active.");
        Make(own + Guest, NameOf(volume), new MapTarget(0, sizeBytes / SectorBytes, "thin", $"{poolNumber} {number} {template}"), readOnly);
        var map = Find(own) ?? throw new IOException($"another program immediately removed the map of volume {volume}.");
        // What a guest discards would read as the template again, even where it had overwritten that with zeros.
        File.WriteAllText($"/sys/dev/block/{map.Number}/queue/discard_max_bytes", "0");
        return kernel.MakeNode(map);
    }

    /// <returns>False: somebody has it open, and all stays.</returns>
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

    void Make(string uuid, string name, MapTarget wanted, bool readOnly)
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
