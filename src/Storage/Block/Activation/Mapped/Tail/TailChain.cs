using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>A hold (the suspended map in which requests wait) and its gate (the map above it, which counts them).</summary>
/// <param name="StartBytes">The offset in the guest's map at which this link starts.</param>
/// <param name="Gate">The gate's device number.</param>
internal sealed record TailLink(int Number, long StartBytes, string Gate);

/// <summary>An immutable model of the gates and holds between a guest's map and the volume's own map.</summary>
/// <param name="EndBytes">The offset up to which the guest's requests reach the volume, directly or through resumed holds.</param>
/// <param name="Links">
/// The guest's map leads to the first link, its hold to the second, and so on. Only the last one can hold requests.
/// </param>
/// <param name="IsDropped">Nothing is held: requests beyond the end fail, and the guest's map should end there.</param>
internal sealed record TailChain(long EndBytes, IReadOnlyList<TailLink> Links, bool IsDropped)
{
    /// <summary>Reconstructs the chain from the kernel's maps.</summary>
    /// <returns>Null if the maps do not have a layout that <see cref="TailStack"/> creates.</returns>
    public static TailChain? Read(MapState guest, string volume, IReadOnlyList<MapState> layers)
    {
        var links = new List<TailLink>();
        if (guest.Live.Count is not (1 or 2) || TailTable.ShapeOf(guest.Live, volume) is (0, null))
        {
            return null;
        }
        var (end, firstGate) = TailTable.ShapeOf(guest.Live, volume);
        // A gate maps to its hold. A resumed hold maps to the volume, followed by the next gate.
        for (var next = firstGate; next is not null;)
        {
            if (layers.FirstOrDefault(map => map.Number == next) is not { Live: [var through] } gate
                || layers.FirstOrDefault(map => map.Number == TailTable.DeviceOf(through)) is not { Live.Count: 1 or 2 } hold)
            {
                return null;
            }
            links.Add(new TailLink(TailLayers.NumberOf(gate.Uuid), end, gate.Number));
            if (hold.Live[0].Type == "error")
            {
                return new TailChain(end, links, IsDropped: false);
            }
            if (TailTable.DeviceOf(hold.Live[0]) != volume)
            {
                return null;
            }
            end += hold.Live[0].LengthSectors * TailTable.SectorBytes;
            next = hold.Live.Count == 2 ? TailTable.DeviceOf(hold.Live[1]) : null;
            if (next is null)
            {
                return new TailChain(end, links, IsDropped: true);
            }
        }
        return new TailChain(end, links, IsDropped: true);
    }
}
