namespace OvirtSpm.Formats.Qcow2;

/// <summary>Where the data of a new image has been stored. It may be used from several threads.</summary>
/// <remarks>The extents are kept in one list for each 512 MiB of the disk, which bounds the cost of an insertion.</remarks>
public sealed class ClusterMap
{
    private const long GroupBytes = 512L << 20;

    private readonly Dictionary<long, List<Stored>> groups = [];

    /// <summary>All stored extents, in the order of the disk. No extent may be added during the enumeration.</summary>
    public IEnumerable<MapExtent> Extents => groups.OrderBy(group => group.Key).SelectMany(
        group => group.Value, (group, one) => new MapExtent((group.Key * GroupBytes) + one.Start, one.Length, MapKind.Data, one.Place));

    /// <summary>Returns the start of a range: as much of it as is either stored contiguously or not stored at all.</summary>
    public MapExtent Find(long offsetBytes, long lengthBytes)
    {
        var inside = offsetBytes % GroupBytes;
        lock (groups)
        {
            var list = groups.GetValueOrDefault(offsetBytes / GroupBytes) ?? [];
            var next = CountUpTo(list, inside);
            if (next > 0 && list[next - 1] is var found && inside < found.End)
            {
                return new(offsetBytes, Math.Min(lengthBytes, found.End - inside), MapKind.Data, found.Place + inside - found.Start);
            }
            var end = next < list.Count ? list[next].Start : GroupBytes;
            return new(offsetBytes, Math.Min(lengthBytes, end - inside), MapKind.Unallocated, null);
        }
    }

    /// <summary>Records whole clusters within an extent that <see cref="Find"/> has reported as unallocated.</summary>
    public void Add(long offsetBytes, int lengthBytes, long place)
    {
        var added = new Stored((int)(offsetBytes % GroupBytes), lengthBytes, place);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(added.End, GroupBytes);
        lock (groups)
        {
            groups.TryAdd(offsetBytes / GroupBytes, []);
            var list = groups[offsetBytes / GroupBytes];
            var next = CountUpTo(list, added.Start);
            if (next > 0 && list[next - 1] is var before && before.End == added.Start && before.Place + before.Length == place)
            {
                list[next - 1] = before with { Length = before.Length + lengthBytes };
                return;
            }
            list.Insert(next, added);
        }
    }

    /// <summary>Counts the extents that start at or before an offset in their group.</summary>
    private static int CountUpTo(List<Stored> list, long inside)
    {
        var index = list.BinarySearch(new Stored((int)inside, 0, 0));
        return index < 0 ? ~index : index + 1;
    }

    private readonly record struct Stored(int Start, int Length, long Place) : IComparable<Stored>
    {
        public int End => Start + Length;

        public int CompareTo(Stored other) => Start.CompareTo(other.Start);
    }
}
