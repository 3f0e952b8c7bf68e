using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.Local.Tests.Thin;

/// What thin_dump 0.9.0 printed of a volume and of its snapshot, after a guest had written one chunk and given one back.
public class ThinExtentsTests
{
    const long Chunk = 64 << 10;

    [Fact]
    public void Only_what_lies_elsewhere_than_before_has_to_be_read()
    {
        var before = Parse("""<range_mapping origin_begin="0" data_begin="100" length="4" time="0"/><single_mapping origin_block="9" data_block="7" time="0"/>""");
        var now = Parse("""<single_mapping origin_block="0" data_block="100" time="0"/><single_mapping origin_block="1" data_block="200" time="1"/><single_mapping origin_block="3" data_block="103" time="0"/><single_mapping origin_block="9" data_block="7" time="0"/>""");
        Assert.Equal(
        [
            new(0, Chunk, RunKind.Same), new(Chunk, Chunk, RunKind.Data), new(2 * Chunk, Chunk, RunKind.Zero), new(3 * Chunk, 13 * Chunk, RunKind.Same),
        ], FileExtents.Compare(now, before, 16 * Chunk));
        Assert.Equal([RunKind.Data, RunKind.Zero, RunKind.Data, RunKind.Zero, RunKind.Data, RunKind.Zero], FileExtents.Compare(now, null, 16 * Chunk).Select(run => run.Kind));
    }

    [Fact]
    public void A_volume_without_data_has_no_extents() => Assert.Empty(Parse(""));

    static IReadOnlyList<FileExtents.Extent> Parse(string mappings) => ThinExtents.Parse($"""
        <superblock uuid="" time="1" transaction="14" flags="0" version="2" data_block_size="128" nr_data_blocks="0">
          <device dev_id="3" mapped_blocks="5" transaction="2" creation_time="1" snap_time="1">{mappings}</device>
        </superblock>
        """, Chunk);
}
