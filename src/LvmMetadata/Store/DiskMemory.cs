namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Pinned, page-aligned buffers for direct I/O.</summary>
internal static class DiskMemory
{
    private const int Page = 4096;

    /// <summary>The largest pooled buffer. Pooled sizes are powers of two.</summary>
    private const int MaxPooledBytes = 64 << 10;
    private const int MaxPooled = 8;

    [ThreadStatic]
    private static Stack<Memory<byte>>?[]? kept;

    public static Memory<byte> Allocate(int bytes)
    {
        var array = GC.AllocateArray<byte>(bytes + Page, pinned: true);
        var address = System.Runtime.InteropServices.Marshal.UnsafeAddrOfPinnedArrayElement(array, 0);
        var skip = (int)((Page - ((long)address % Page)) % Page);
        return array.AsMemory(skip, bytes);
    }

    /// <summary>
    /// Rents a buffer that is not zeroed. Buffers are pooled because every metadata poll needs one, and pinned memory is collected late.
    /// </summary>
    /// <returns>A buffer of at least the requested size.</returns>
    public static Memory<byte> Rent(int bytes)
    {
        var size = (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)Math.Max(bytes, Page));
        return size > MaxPooledBytes ? Allocate(bytes) : Kept(size) is { Count: > 0 } pieces ? pieces.Pop() : Allocate(size);
    }

    /// <summary>Returns a buffer to the pool. Never call this after failed I/O, because the device may still be using the buffer.</summary>
    public static void Return(Memory<byte> memory)
    {
        if (memory.Length <= MaxPooledBytes && System.Numerics.BitOperations.IsPow2(memory.Length) && memory.Length >= Page
            && Kept(memory.Length) is { Count: < MaxPooled } pieces)
        {
            pieces.Push(memory);
        }
    }

    private static Stack<Memory<byte>> Kept(int size) =>
        (kept ??= new Stack<Memory<byte>>?[System.Numerics.BitOperations.Log2(MaxPooledBytes / Page)
            + 1])[System.Numerics.BitOperations.Log2((uint)(size / Page))] ??= new();
}
