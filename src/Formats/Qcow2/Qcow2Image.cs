namespace OvirtSpm.Formats.Qcow2;

/// <summary>An image with a valid header. Its backing file and data file are never opened.</summary>
public sealed class Qcow2Image
{
    private Qcow2Image(Qcow2Source source, Qcow2Header header, Qcow2Extensions extensions) =>
        (Source, Header, Extensions) = (source, header, extensions);

    public Qcow2Header Header { get; }

    public Qcow2Extensions Extensions { get; }

    public long SizeBytes => Source.SizeBytes;

    /// <summary>Reads of the image so far.</summary>
    public int Reads => Source.Reads;

    /// <summary>The number of clusters in the image, including a partial last one.</summary>
    public long Clusters => Header.ClustersOf(SizeBytes);

    internal Qcow2Source Source { get; }

    /// <param name="area">
    /// An image that the caller knows to be qcow2. The format must not be probed from data that a guest can write.
    /// </param>
    /// <exception cref="Qcow2Refused"/>
    public static async ValueTask<Qcow2Image> OpenAsync(IImageArea area)
    {
        var source = new Qcow2Source(area);
        var bytes = new byte[(int)Math.Min(area.SizeBytes, Qcow2Header.FirstReadBytes)];
        await source.ReadAsync(0, bytes);
        var header = Qcow2HeaderParser.Parse(bytes);
        if (Math.Min(Qcow2Extensions.NeededBytes(header, bytes), area.SizeBytes) is var needed && needed > bytes.Length)
        {
            bytes = new byte[Math.Min(header.ClusterBytes, area.SizeBytes)];
            await source.ReadAsync(0, bytes);
        }
        return new Qcow2Image(source, header, Qcow2Extensions.Parse(header, bytes));
    }

    /// <summary>Whether a table of 8-byte entries at this offset is cluster-aligned and within the image.</summary>
    internal bool MayHoldTable(ulong offset, long entries) =>
        offset <= long.MaxValue && Header.IsOnCluster((long)offset) && (long)offset <= SizeBytes - (entries * 8);

    /// <summary>Checks that the structures that the header points to are within the image and do not overlap.</summary>
    /// <exception cref="Qcow2Refused"/>
    public void CheckLayout()
    {
        List<(string Name, long From, long Bytes)> places =
        [
            ("header", 0, Header.HeaderLengthBytes),
            ("refcount table", Header.RefcountTableOffset, Header.RefcountTableBytes),
        ];
        Add("L1 table", Header.L1Offset, Header.L1Bytes);
        Add("snapshot table", Header.SnapshotTableOffset, Header.Snapshots * (long)Qcow2Snapshots.EntryBytes);
        if (Extensions.BitmapDirectory is { } bitmaps)
        {
            Add("bitmap directory", bitmaps.OffsetBytes, bitmaps.LengthBytes);
        }
        if (Extensions.LuksHeader is { } luks)
        {
            Add("LUKS header", luks.Offset, luks.Length);
        }
        places.Sort((a, b) => a.From.CompareTo(b.From));
        for (var i = 0; i < places.Count; i++)
        {
            var (name, from, bytes) = places[i];
            if (bytes > SizeBytes - from)
            {
                throw new Qcow2Refused(Qcow2Fault.Truncated, $"its {name} ({bytes} bytes at {from}) extends beyond its end at {SizeBytes}");
            }
            if (i > 0 && places[i - 1] is var before && before.From + before.Bytes > from)
            {
                throw new Qcow2Refused(Qcow2Fault.BadTable,
                    $"its {name} at {from} overlaps its {before.Name} ({before.Bytes} bytes at {before.From})");
            }
        }

        void Add(string name, long from, long bytes)
        {
            if (bytes > 0)
            {
                places.Add((name, from, bytes));
            }
        }
    }
}
