using System.Collections.Immutable;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>What a check of a whole image found.</summary>
/// <param name="Corruptions">Errors that can lose data, such as invalid entries and refcounts that are too low.</param>
/// <param name="Leaks">Clusters whose refcount is too high. They waste space, but are harmless.</param>
/// <param name="Findings">Descriptions of the first few corruptions and leaks.</param>
public sealed record ImageCheck(
    long Corruptions, long Leaks, long EndOffset, long TotalClusters, long AllocatedClusters, long CompressedClusters, bool Dirty, bool Corrupt, int Reads,
    ImmutableArray<string> Findings);

/// <summary>Counts every reference in an image and compares with its refcounts. Reads tables, never data; repairs nothing.</summary>
public static class Qcow2Check
{
    /// <summary>Limits memory use: the check needs 4 bytes per cluster.</summary>
    private const long MostClusters = 64 << 20;

    private const int MostSnapshotsAllowedFor = 1024;

    /// <exception cref="Qcow2Refused"/>
    public static async ValueTask<ImageCheck> RunAsync(IImageArea area)
    {
        var image = await Qcow2Image.OpenAsync(area);
        image.CheckLayout();
        if (image.Clusters > MostClusters)
        {
            throw new Qcow2Refused(Qcow2Fault.TooMuchMetadata,
                $"it has {image.Clusters} clusters, but this check handles at most {MostClusters}; use qemu-img check");
        }
        var header = image.Header;
        var tally = new Qcow2Tally(image);
        var table = await Qcow2RefcountTable.ReadAsync(image);
        var block = new byte[header.ClusterBytes];
        for (var index = 0; index < table.Blocks; index++)
        {
            if (tally.Try(() => table.BlockOffset(index)) is var offset and > 0)
            {
                await image.Source.ReadAsync(offset, block);
                tally.Store(index * header.RefcountBlockEntries, block);
            }
        }
        // Snapshots share L2 tables, and counting references reads a table once per snapshot.
        image.Source.BudgetBytes += Math.Min(header.Snapshots, MostSnapshotsAllowedFor) * image.SizeBytes;
        await new Qcow2Walk(image, tally, eachTableOnce: false).RunAsync();
        tally.Compare();
        return new ImageCheck(
            tally.Corruptions, tally.Leaks, tally.Last << header.ClusterBits, header.ClustersOf(header.VirtualSizeBytes), tally.Allocated, tally.Compressed,
            header.IsDirty, header.IsCorrupt, image.Reads, [.. tally.Findings]);
    }
}
