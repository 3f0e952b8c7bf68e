namespace OvirtSpm.Formats.Qcow2;

/// <summary>The end of an image: all clusters in use are below <see cref="EndOffset"/>.</summary>
/// <param name="EndOffset">The end in bytes, rounded up to a cluster, so it can exceed the file size by less than one cluster.</param>
/// <param name="Reads">The number of reads needed to find the end.</param>
/// <param name="Dirty">The image was not closed cleanly, so its refcounts were not trusted.</param>
public sealed record ImageEnd(long EndOffset, int Reads, bool Dirty, EndMethod Method);

public enum EndMethod
{
    /// <summary>
    /// The end was taken from the refcounts, usually in three reads: the header, the refcount table and the last refcount block.
    /// </summary>
    Refcounts,

    /// <summary>A walk of all tables, because the refcounts cannot be trusted.</summary>
    Walk,
}

/// <summary>Finds the end of an image.</summary>
/// <remarks>
/// QEMU writes a refcount before the mapping that needs it, so refcounts can be too high but not too low. There are three exceptions: lazy
/// refcounts after a crash (in one test, 320 KiB by refcounts and 10.3 MiB in fact), an image with the corrupt bit, and refcounts that
/// contradict the header or the image size. In those cases all tables are walked, and the higher result is used. The metadata of an image
/// that is open in QEMU may be outdated on disk, so running guests use the write threshold instead.
/// </remarks>
public static class Qcow2End
{
    /// <exception cref="Qcow2Refused"/>
    public static async ValueTask<ImageEnd> FindAsync(IImageArea area)
    {
        var image = await Qcow2Image.OpenAsync(area);
        image.CheckLayout();
        var header = image.Header;
        var table = await Qcow2RefcountTable.ReadAsync(image);
        var (last, beyond) = await table.LastUsedAsync();
        var counted = last + 1;
        var known = Math.Max(header.ClustersOf(header.L1Offset + header.L1Bytes), header.ClustersOf(header.RefcountTableOffset + header.RefcountTableBytes));
        var refcountsAreReliable = !header.IsDirty && !header.IsCorrupt && !beyond && counted >= known;
        if (refcountsAreReliable)
        {
            return new ImageEnd(counted << header.ClusterBits, image.Reads, false, EndMethod.Refcounts);
        }
        var highest = new Highest(image);
        await new Qcow2Walk(image, highest, eachTableOnce: true).RunAsync();
        return highest.Clusters <= image.Clusters
            ? new ImageEnd(Math.Max(highest.Clusters, counted) << header.ClusterBits, image.Reads, header.IsDirty, EndMethod.Walk)
            : throw new Qcow2Refused(
                Qcow2Fault.Truncated, $"it uses {highest.Clusters << header.ClusterBits} bytes, but has only {image.SizeBytes}");
    }

    private sealed class Highest(Qcow2Image image) : IQcow2References
    {
        public long Clusters { get; private set; }

        public void Uses(long offsetBytes, long lengthBytes, bool? copied = null) =>
            Clusters = Math.Max(Clusters, offsetBytes > long.MaxValue - lengthBytes ? long.MaxValue >> image.Header.ClusterBits : image.Header.ClustersOf(offsetBytes + lengthBytes));

        public void Maps(bool compressed)
        {
            // Uses already reports the locations, and the number of clusters is irrelevant here.
        }

        public void Wrong(Qcow2Fault fault, string what) => throw new Qcow2Refused(fault, what);
    }
}
