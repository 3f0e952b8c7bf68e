namespace OvirtSpm.Storage.LvmThin;

/// <summary>The parameters of a new thin pool, which starts at a tenth of its maximum size.</summary>
/// <param name="MetadataBytes">The metadata size. lvm2 reserves the same amount again for repairs.</param>
sealed record NewThinPool(string Name, long SizeBytes, long MetadataBytes, long ChunkBytes)
{
    const int Tenth = 10;

    const long MinChunkBytes = 64 << 10, MinMetadataBytes = 16 << 20, MaxMetadataBytes = 1 << 30;

    /// <summary>
    /// The largest pool that gets the smallest chunk size. Larger pools need larger chunks to stay within the kernel's metadata limit.
    /// </summary>
    const long LargestBytes = 8L << 40;

    /// <summary>The metadata bytes needed per allocated chunk.</summary>
    const int MetadataBytesPerChunk = 64;

    /// <param name="mostBytes">The maximum size of the pool; a multiple of the extent size.</param>
    public static NewThinPool In(VolumeGroup group, long mostBytes)
    {
        var chunk = MinChunkBytes;
        while (mostBytes / chunk > LargestBytes / MinChunkBytes)
        {
            chunk *= 2;
        }
        // Start with a quarter of a full pool's metadata. It can grow, but a pool that runs out of it needs a repair.
        var metadata = Math.Clamp(MetadataOf(mostBytes, chunk) / 4, MinMetadataBytes, MaxMetadataBytes);
        return new NewThinPool(ThinNames.Free(group.Name, "spm-pool", name => group.Find(name) is not null), Whole(mostBytes / Tenth), Whole(metadata), chunk);

        long Whole(long bytes) => Math.Max(1, (bytes + group.ExtentSizeBytes - 1) / group.ExtentSizeBytes) * group.ExtentSizeBytes;
    }

    /// <summary>The metadata size that a full pool needs.</summary>
    public static long MetadataOf(long sizeBytes, long chunkBytes) => sizeBytes / chunkBytes * MetadataBytesPerChunk;

    public IEnumerable<string> Arguments(string group, IEnumerable<string> tags) =>
    [
        // Zero new chunks (-Zy), so that a partly written chunk does not expose a deleted volume's data.
        "--type", "thin-pool", "-Zy", "-L", $"{SizeBytes}b", "--poolmetadatasize", $"{MetadataBytes}b", "-c", $"{ChunkBytes}b", "-n", Name, .. Lvm.Add(tags), group,
    ];
}
