namespace OvirtSpm.Storage.LvmThin;

/// <summary>How a new pool begins: a tenth of what it may become.</summary>
/// <param name="MetadataBytes">The same again is kept by lvm2 for a repair.</param>
sealed record NewThinPool(string Name, long SizeBytes, long MetadataBytes, long ChunkBytes)
{
    const int Tenth = 10;

    const long LeastChunkBytes = 64 << 10, LeastMetadataBytes = 16 << 20, MostMetadataBytes = 1 << 30;

    /// <summary>What the kernel's largest metadata can name with the least chunks.</summary>
    const long LargestBytes = 8L << 40;

    /// <summary>Of metadata, for each chunk that is in use.</summary>
    const int BytesOfChunk = 64;

    /// <param name="mostBytes">What it may have at last; whole extents.</param>
    public static NewThinPool In(VolumeGroup group, long mostBytes)
    {
        var chunk = LeastChunkBytes;
        while (mostBytes / chunk > LargestBytes / LeastChunkBytes)
        {
            chunk *= 2;
        }
        // A quarter of what a full pool needs: it grows, too, but a pool without free metadata is a broken one.
        var metadata = Math.Clamp(MetadataOf(mostBytes, chunk) / 4, LeastMetadataBytes, MostMetadataBytes);
        return new NewThinPool(ThinNames.Free(group.Name, "spm-pool", name => group.Find(name) is not null), Whole(mostBytes / Tenth), Whole(metadata), chunk);

        long Whole(long bytes) => Math.Max(1, (bytes + group.ExtentSizeBytes - 1) / group.ExtentSizeBytes) * group.ExtentSizeBytes;
    }

    /// <summary>What the metadata of a full pool take.</summary>
    public static long MetadataOf(long sizeBytes, long chunkBytes) => sizeBytes / chunkBytes * BytesOfChunk;

    public IEnumerable<string> Arguments(string group, IEnumerable<string> tags) =>
    [
        // Zeroed: a volume must not show what a deleted one left in the rest of a chunk.
        "--type", "thin-pool", "-Zy", "-L", $"{SizeBytes}b", "--poolmetadatasize", $"{MetadataBytes}b", "-c", $"{ChunkBytes}b", "-n", Name, .. Lvm.Add(tags), group,
    ];
}
