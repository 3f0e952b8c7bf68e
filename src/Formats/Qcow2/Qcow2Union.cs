namespace OvirtSpm.Formats.Qcow2;

/// <summary>Computes an upper bound on an image's size after its overlay is merged into it.</summary>
/// <remarks>
/// Existing clusters are overwritten in place, so only missing ones need space. Metadata adds new L2 tables and refcount blocks, and a
/// rewritten L1 table and bitmaps. If the image has internal snapshots, every written cluster counts as new.
/// </remarks>
public static class Qcow2Union
{
    /// <summary>Extra clusters for a larger refcount table and the bitmap directory.</summary>
    private const int Spare = 4;

    /// <summary>QEMU's commit tracks the ranges that it has to copy in units of at most this size.</summary>
    private const int JobGranularityBytes = 64 << 10;

    /// <summary>The commit cuts each such range into requests of this size, counted from the range's start.</summary>
    private const int JobRequestBytes = 16 << 20;

    /// <param name="capacityBytes">The virtual size of the lower image after the merge.</param>
    /// <param name="writesZeros">The merge writes the upper image's zero clusters as data.</param>
    /// <returns>The highest possible end of the lower image, in bytes and cluster-aligned.</returns>
    /// <exception cref="Qcow2Refused"/>
    public static async ValueTask<long> EndAsync(IImageArea upper, IImageArea lower, long capacityBytes, bool writesZeros = false)
    {
        var end = (await Qcow2End.FindAsync(lower)).EndOffset;
        var image = await Qcow2Image.OpenAsync(lower);
        var header = image.Header;
        var (data, tables) = await MissingAsync(await Qcow2Image.OpenAsync(upper), image, writesZeros);
        var l1 = header.ClustersOf(Divide(capacityBytes, header.L2CoverageBytes) * 8);
        var bitmaps = (await Qcow2Bitmaps.ReadAsync(image)).Sum(bitmap =>
        {
            var clusters = header.ClustersOf(Divide(Divide(capacityBytes, bitmap.GranularityBytes), 8));
            return clusters + header.ClustersOf(clusters * 8);
        });
        var more = data + tables + l1 + bitmaps + Spare;
        return end + ((more + Divide((end >> header.ClusterBits) + more, header.RefcountBlockEntries - 1)) << header.ClusterBits);
    }

    /// <summary>Counts the bytes of the clusters with guest data in one image. A single subcluster occupies a whole cluster.</summary>
    /// <exception cref="Qcow2Refused"/>
    public static async ValueTask<long> DataBytesAsync(IImageArea image)
    {
        var (opened, clusters, done) = (await Qcow2Image.OpenAsync(image), 0L, 0L);
        await foreach (var extent in Qcow2Map.ReadAsync(opened).Where(extent => extent.Kind is MapKind.Data or MapKind.Compressed))
        {
            var end = opened.Header.ClustersOf(extent.Start + extent.Length);
            (clusters, done) = (clusters + end - Math.Max(done, extent.Start >> opened.Header.ClusterBits), end);
        }
        return clusters << opened.Header.ClusterBits;
    }

    /// <summary>Counts the clusters and L2 tables that the lower image may have to allocate for the upper one's contents.</summary>
    private static async ValueTask<(long Data, long Tables)> MissingAsync(Qcow2Image upper, Qcow2Image lower, bool writesZeros)
    {
        var header = lower.Header;
        var (data, tables, done, lastTable) = (0L, 0L, 0L, -1L);
        await using var there = InPlaceRanges(lower).GetAsyncEnumerator();
        var more = await there.MoveNextAsync();
        await foreach (var extent in WritesAsync(upper, header))
        {
            // Whole zero clusters need only a flag in the L2 table.
            var isFlag = extent.Kind == MapKind.Zero && header.Version > 2 && header.IsOnCluster(extent.Start) && header.IsOnCluster(extent.Length);
            var to = header.ClustersOf(extent.Start + extent.Length);
            for (var at = Math.Max(done, extent.Start >> header.ClusterBits); at < to;)
            {
                while (more && there.Current.End <= at)
                {
                    more = await there.MoveNextAsync();
                }
                if (more && there.Current.First <= at)
                {
                    at = Math.Min(to, there.Current.End);
                    continue;
                }
                var next = more ? Math.Min(to, there.Current.First) : to;
                data += isFlag && !writesZeros ? 0 : next - at;
                var (first, last) = (Math.Max(lastTable + 1, at / header.L2Entries), (next - 1) / header.L2Entries);
                tables += Math.Max(0, last - first + 1);
                (lastTable, at) = (Math.Max(lastTable, last), next);
            }
            done = Math.Max(done, to);
        }
        return (data, tables);
    }

    /// <summary>The upper image's contents, in the parts that the lower image stores either as data or as zero clusters.</summary>
    private static IAsyncEnumerable<MapExtent> WritesAsync(Qcow2Image upper, Qcow2Header lower)
    {
        var allocated = Qcow2Map.ReadAsync(upper).Where(extent => extent.Kind != MapKind.Unallocated);
        if (lower.ClusterBytes <= JobGranularityBytes)
        {
            return allocated.SelectMany(extent => SplitAtClusters(extent, lower));
        }
        return SplitAtRequestsAsync(allocated, upper.Header);
    }

    /// <summary>QEMU writes a whole request of zeros as data if it begins or ends within a cluster of the lower image.</summary>
    private static async IAsyncEnumerable<MapExtent> SplitAtRequestsAsync(IAsyncEnumerable<MapExtent> extents, Qcow2Header upper)
    {
        var (rangeStart, rangeEnd) = (0L, 0L);
        await foreach (var extent in extents)
        {
            if (extent.Start >= rangeEnd + JobGranularityBytes)
            {
                rangeStart = extent.Start - (extent.Start % JobGranularityBytes);
            }
            var end = extent.Start + extent.Length;
            rangeEnd = Divide(end, JobGranularityBytes) * JobGranularityBytes;
            for (var at = extent.Start; at < end;)
            {
                // QEMU also looks at only one L2 table at a time.
                var inRequest = JobRequestBytes - ((at - rangeStart) % JobRequestBytes);
                var inTable = upper.L2CoverageBytes - (at % upper.L2CoverageBytes);
                var length = Math.Min(end - at, Math.Min(inRequest, inTable));
                yield return new MapExtent(at, length, extent.Kind, null);
                at += length;
            }
        }
    }

    /// <summary>Separates the partial clusters at both ends, so that a long range of zeros is not counted as data.</summary>
    private static IEnumerable<MapExtent> SplitAtClusters(MapExtent extent, Qcow2Header header)
    {
        var end = extent.Start + extent.Length;
        var (first, last) = (header.ClustersOf(extent.Start) << header.ClusterBits, end >> header.ClusterBits << header.ClusterBits);
        long[] bounds = first < last ? [extent.Start, first, last, end] : [extent.Start, end];
        return bounds.Zip(bounds[1..], (from, to) => new MapExtent(from, to - from, extent.Kind, null)).Where(part => part.Length > 0);
    }

    /// <summary>The ranges of virtual clusters that can be overwritten in place.</summary>
    private static async IAsyncEnumerable<(long First, long End)> InPlaceRanges(Qcow2Image image)
    {
        if (image.Header.Snapshots > 0)
        {
            yield break;
        }
        await foreach (var extent in Qcow2Map.ReadAsync(image))
        {
            if (extent.Offset is not null)
            {
                yield return (extent.Start >> image.Header.ClusterBits, image.Header.ClustersOf(extent.Start + extent.Length));
            }
        }
    }

    private static long Divide(long value, long by) => (value / by) + (value % by == 0 ? 0 : 1);
}
