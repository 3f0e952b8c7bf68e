using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Linux.Maps;

/// <summary>Builds and compares linear device-mapper tables.</summary>
internal static class MapTable
{
    private const int SectorBytes = 512;

    /// <exception cref="Refusal">A device is a file: the kernel maps block devices only.</exception>
    public static IReadOnlyList<MapTarget> Of(SegmentTable table)
    {
        var targets = new List<MapTarget>(table.Segments.Count);
        long start = 0;
        foreach (var (device, offset, length) in table.Segments)
        {
            var number = device.Number
                ?? throw Refusal.Conflict($"{device.Name} is a file, and device-mapper can only map block devices. "
                    + "Start the node with --activation nbd, or on a block device.");
            targets.Add(new MapTarget(start, length / SectorBytes, "linear", $"{number} {offset / SectorBytes}"));
            start += length / SectorBytes;
        }
        return targets;
    }

    /// <summary>Returns a table of the same size that fails all I/O.</summary>
    public static IReadOnlyList<MapTarget> Error(IReadOnlyList<MapTarget> live) => [new MapTarget(0, Math.Max(1, live.Sum(target => target.LengthSectors)), "error", "")];

    /// <summary>R12: whether <paramref name="next"/> maps every sector of the live table to the same location.</summary>
    public static bool IsPrefix(IReadOnlyList<MapTarget> live, IReadOnlyList<MapTarget> next)
    {
        if (Joined(live) is not { } now || Joined(next) is not { } then || now.Count > then.Count)
        {
            return false;
        }
        for (var i = 0; i < now.Count; i++)
        {
            var isLast = i == now.Count - 1;
            var hasMoved = now[i].Device != then[i].Device || now[i].Offset != then[i].Offset;
            var lengthFits = isLast ? now[i].Length <= then[i].Length : now[i].Length == then[i].Length;
            if (hasMoved || !lengthFits)
            {
                return false;
            }
        }
        return true;
    }

    public static bool IsSame(IReadOnlyList<MapTarget> one, IReadOnlyList<MapTarget> other) => IsPrefix(one, other) && IsPrefix(other, one);

    /// <summary>Merges physically contiguous targets, because lvm2 may split the same mapping into different lines.</summary>
    /// <returns>Null if a target is not linear, or does not start where the previous one ends.</returns>
    private static List<(string Device, long Offset, long Length)>? Joined(IReadOnlyList<MapTarget> table)
    {
        var pieces = new List<(string Device, long Offset, long Length)>();
        long next = 0;
        foreach (var target in table)
        {
            if (target.Type != "linear" || target.StartSector != next || target.Parameters.Split(' ') is not [var device, var text] || !long.TryParse(text, out var offset))
            {
                return null;
            }
            next += target.LengthSectors;
            if (pieces is [.., var last] && last.Device == device && last.Offset + last.Length == offset)
            {
                pieces[^1] = last with { Length = last.Length + target.LengthSectors };
            }
            else
            {
                pieces.Add((device, offset, target.LengthSectors));
            }
        }
        return pieces;
    }
}
