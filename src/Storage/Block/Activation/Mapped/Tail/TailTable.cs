using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>
/// Builds the tables of the maps above a volume's own. They never refer to a pool device, so only the volume's own map lists extents.
/// </summary>
internal static class TailTable
{
    public const long SectorBytes = 512;

    private const long LargestSectorBytes = 4096, ClusterBytes = 64 << 10;

    /// <summary>R15: where the reserve begins. At the nominal size, it shrinks so that a full, unfragmented image fits below it.</summary>
    public static long WritableBytes(long allocatedBytes, long reserveBytes, long? nominalBytes) => allocatedBytes
        - (allocatedBytes == nominalBytes ? Math.Min(reserveBytes, CowSizes.RoundUp(allocatedBytes / 40, 64 << 10)) : reserveBytes);

    /// <summary>R15: the lowest end of a new guest's map, which leaves the image an eighth of the unused space.</summary>
    /// <remarks>
    /// QEMU reads a new cluster before it writes less than a sector into it, such as the table of a bitmap. Beyond the end that read would
    /// fail (R47), and the write could fail with it. A guest that has not written since its start has had no extend to prevent this.
    /// </remarks>
    public static long FirstEnd(long allocatedBytes, long writtenBytes)
    {
        var roomBytes = Math.Max(0, allocatedBytes - writtenBytes) / 8;
        return CowSizes.RoundUp(writtenBytes, LargestSectorBytes) + roomBytes - (roomBytes % ClusterBytes);
    }

    /// <param name="volume">The device number of the volume's own map.</param>
    /// <param name="gate">The gate for requests beyond <paramref name="endBytes"/>; null if the device ends there.</param>
    public static IReadOnlyList<MapTarget> Guest(string volume, long endBytes, string? gate, long sizeBytes) => gate is null
        ? [Linear(0, endBytes, volume, 0)]
        : [Linear(0, endBytes, volume, 0), Linear(endBytes, sizeBytes - endBytes, gate, 0)];

    /// <summary>G4: every write goes to the gate, and so does every read at or beyond <paramref name="readableBytes"/>.</summary>
    /// <remarks>The <c>delay</c> target, here without a delay, can send reads and writes to different devices.</remarks>
    public static IReadOnlyList<MapTarget> Standby(string volume, long readableBytes, string gate, long sizeBytes) =>
    [
        .. new[]
        {
            new MapTarget(0, readableBytes / SectorBytes, "delay", $"{volume} 0 0 {gate} 0 0"),
            Linear(readableBytes, sizeBytes - readableBytes, gate, readableBytes),
        }.Where(target => target.LengthSectors > 0),
    ];

    /// <summary>
    /// Parses a guest's table: the offset up to which writes go directly to the volume, and the gate that receives the rest.
    /// </summary>
    public static (long EndBytes, string? Gate) ShapeOf(IReadOnlyList<MapTarget> guest, string volume) => guest[0] switch
    {
        { Type: "delay" } both => (0, both.Parameters.Split(' ').ElementAtOrDefault(3)),
        var first when DeviceOf(first) != volume => (0, DeviceOf(first)),
        var first => (first.LengthSectors * SectorBytes, guest.Count == 2 ? DeviceOf(guest[1]) : null),
    };

    public static IReadOnlyList<MapTarget> Gate(string hold, long lengthBytes) => [Linear(0, lengthBytes, hold, 0)];

    /// <summary>
    /// R14: the table of a suspended hold. With a linear table, every guest flush would hang; an error table receives no flushes.
    /// </summary>
    public static IReadOnlyList<MapTarget> Error(long lengthBytes) => [new MapTarget(0, lengthBytes / SectorBytes, "error", "")];

    /// <summary>The table of a resumed hold: maps requests to the volume up to the new end, and beyond it to the next gate.</summary>
    /// <param name="gate">Null to fail the requests beyond the new end.</param>
    public static IReadOnlyList<MapTarget> Passing(string volume, long startBytes, long endBytes, string? gate, long sizeBytes)
    {
        var first = Linear(0, endBytes - startBytes, volume, startBytes);
        var (at, rest) = (endBytes - startBytes, sizeBytes - endBytes);
        return rest == 0 ? [first] : [first, gate is null ? new MapTarget(at / SectorBytes, rest / SectorBytes, "error", "") : Linear(at, rest, gate, 0)];
    }

    /// <summary>The device of a linear target; null for other target types.</summary>
    public static string? DeviceOf(MapTarget target) => target.Type == "linear" ? target.Parameters.Split(' ')[0] : null;

    private static MapTarget Linear(long startBytes, long lengthBytes, string device, long offsetBytes) =>
        new(startBytes / SectorBytes, lengthBytes / SectorBytes, "linear", $"{device} {offsetBytes / SectorBytes}");
}
