using System.Globalization;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>A thin pool as the kernel has it.</summary>
/// <param name="ChunkBytes">What a volume gets at a time.</param>
/// <param name="IsWritable">False: the kernel takes no changes of it any more, or it failed.</param>
/// <param name="FailsWhenFull">A write that finds no space fails at once, instead of waiting.</param>
/// <param name="NeedsCheck">The kernel does not trust its metadata.</param>
sealed record PoolState(long ChunkBytes, long UsedBytes, long SizeBytes, long UsedMetadata, long MetadataBytes, bool IsWritable, bool FailsWhenFull, bool NeedsCheck)
{
    const long SectorBytes = 512, MetadataBlockBytes = 4096;

    public long FreeBytes => SizeBytes - UsedBytes;

    /// <param name="table"><c>254:1 254:2 128 0 0</c>: devices of metadata and data, sectors of a chunk.</param>
    /// <param name="status">
    /// <c>4 215/2048 0/26624 - rw discard_passdown queue_if_no_space - 1024</c>: transaction, blocks of metadata, chunks, root that is held, mode, discards, when full, needs_check.
    /// </param>
    /// <returns>Null: it is no pool's.</returns>
    public static PoolState? Parse(string table, string status)
    {
        if (table.Split(' ') is not [_, _, var chunk, ..] || !long.TryParse(chunk, NumberStyles.None, CultureInfo.InvariantCulture, out var sectors))
        {
            return null;
        }
        var chunkBytes = sectors * SectorBytes;
        return status.Split(' ') switch
        {
            ["Fail", ..] => new PoolState(chunkBytes, UsedBytes: 0, SizeBytes: 0, UsedMetadata: 0, MetadataBytes: 0, IsWritable: false,
                FailsWhenFull: true, NeedsCheck: true),
            [_, var metadata, var data, _, var mode, ..] words when Fraction(metadata) is (var used, var all) && Fraction(data) is (var taken, var whole) => new PoolState(
                chunkBytes, taken * chunkBytes, whole * chunkBytes, used * MetadataBlockBytes, all * MetadataBlockBytes, mode is "rw" or "out_of_data_space",
                words.Contains("error_if_no_space"), words.Contains("needs_check")),
            _ => null,
        };
    }

    static (long Used, long All)? Fraction(string text) => text.Split('/') is [var used, var all]
        && long.TryParse(used, NumberStyles.None, CultureInfo.InvariantCulture, out var some) && long.TryParse(all, NumberStyles.None, CultureInfo.InvariantCulture, out var whole)
        ? (some, whole) : null;
}
