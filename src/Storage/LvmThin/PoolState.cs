using System.Globalization;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>The kernel's status of a thin pool.</summary>
/// <param name="ChunkBytes">The allocation unit.</param>
/// <param name="IsWritable">False if the pool's metadata is read-only or the pool has failed.</param>
/// <param name="FailsWhenFull">A write that finds no space fails at once, instead of waiting.</param>
/// <param name="NeedsCheck">The kernel has flagged the metadata as needing a check.</param>
sealed record PoolState(long ChunkBytes, long UsedBytes, long SizeBytes, long UsedMetadata, long MetadataBytes, bool IsWritable, bool FailsWhenFull, bool NeedsCheck)
{
    const long SectorBytes = 512, MetadataBlockBytes = 4096;

    public long FreeBytes => SizeBytes - UsedBytes;

    /// <param name="table">
    /// For example, <c>254:1 254:2 128 0 0</c>: the metadata device, the data device, and the chunk size in sectors.
    /// </param>
    /// <param name="status">
    /// For example, <c>4 215/2048 0/26624 - rw discard_passdown queue_if_no_space - 1024</c>: transaction id, used/total metadata blocks,
    /// used/total chunks, held metadata root, mode, discard mode, behavior when full, needs_check.
    /// </param>
    /// <returns>Null if the text does not describe a thin pool.</returns>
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
