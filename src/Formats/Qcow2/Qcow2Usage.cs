namespace OvirtSpm.Formats.Qcow2;

/// <summary>Finds the parts of an image's file or volume that a verbatim copy needs.</summary>
/// <remarks>A cluster counts if a table refers to it or if it has a refcount, so an error in one of the two loses no data.</remarks>
public sealed class Qcow2Usage : IQcow2References
{
    private const int UnitBytes = 64 << 10, UnitsPerWord = 64;

    private readonly Dictionary<long, ulong> words = [];
    private readonly Qcow2Image image;

    private Qcow2Usage(Qcow2Image image) => this.image = image;

    /// <returns>The units in use, in ascending order; null if the image is damaged. The last one may end beyond the area.</returns>
    public static async Task<IEnumerable<(long OffsetBytes, long LengthBytes)>?> FindAsync(IImageArea area)
    {
        try
        {
            var usage = new Qcow2Usage(await Qcow2Image.OpenAsync(area));
            usage.image.CheckLayout();
            await new Qcow2Walk(usage.image, usage, eachTableOnce: true).RunAsync();
            await usage.AddRefcountsAsync();
            return usage.image.Header.IsCorrupt ? null : usage.Units();
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }

    void IQcow2References.Uses(long offsetBytes, long lengthBytes, bool? copied) => Add(offsetBytes, lengthBytes);

    void IQcow2References.Maps(bool compressed)
    {
        // Uses has already reported the location.
    }

    void IQcow2References.Wrong(Qcow2Fault fault, string what) => throw new Qcow2Refused(fault, what);

    private void Add(long offsetBytes, long lengthBytes)
    {
        if (offsetBytes < 0 || offsetBytes > (image.Clusters << image.Header.ClusterBits) - lengthBytes)
        {
            throw new Qcow2Refused(Qcow2Fault.Truncated, $"{lengthBytes} bytes at {offsetBytes} are beyond its end");
        }
        for (var unit = offsetBytes / UnitBytes; unit * UnitBytes < offsetBytes + lengthBytes; unit++)
        {
            words[unit / UnitsPerWord] = words.GetValueOrDefault(unit / UnitsPerWord) | (1UL << (int)(unit % UnitsPerWord));
        }
    }

    private async Task AddRefcountsAsync()
    {
        var (header, table, block) = (image.Header, await Qcow2RefcountTable.ReadAsync(image), new byte[image.Header.ClusterBytes]);
        for (var index = 0; index < table.Blocks && index * header.RefcountBlockEntries < image.Clusters; index++)
        {
            if (table.BlockOffset(index) is not (> 0 and var offset))
            {
                continue;
            }
            await image.Source.ReadAsync(offset, block);
            var first = index * header.RefcountBlockEntries;
            for (var i = 0; i < Math.Min(header.RefcountBlockEntries, image.Clusters - first); i++)
            {
                if (Qcow2RefcountBlock.Get(block, header.RefcountOrder, i) > 0)
                {
                    Add((first + i) << header.ClusterBits, header.ClusterBytes);
                }
            }
        }
    }

    private IEnumerable<(long, long)> Units() => words.OrderBy(word => word.Key).SelectMany(word => Enumerable.Range(0, UnitsPerWord)
        .Where(bit => ((word.Value >> bit) & 1) != 0).Select(bit => (((word.Key * UnitsPerWord) + bit) * UnitBytes, (long)UnitBytes)));
}
