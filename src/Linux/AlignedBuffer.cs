using System.Buffers;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Page-aligned native memory for direct I/O.</summary>
/// <remarks>
/// The buffer is reference-counted: the renter holds one reference until it disposes of the buffer, and each I/O holds another. An
/// abandoned I/O on a stuck device thus never touches a later renter's data. There is no finalizer: a span does not keep its owner alive,
/// and leaking the memory is safer than freeing it during an I/O.
/// </remarks>
public sealed unsafe class AlignedBuffer : MemoryManager<byte>
{
    public const int Alignment = 4096;

    internal const int HugePageBytes = 2 << 20;

    readonly AlignedBufferPool? pool;
    readonly bool isMapping;
    byte* start;
    int references;
    bool rented;

    internal AlignedBuffer(int capacity, AlignedBufferPool? pool)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(capacity);
        Capacity = capacity;
        this.pool = pool;
        start = Allocate(capacity);
        // Leftovers of this process' heap must never reach a disk.
        NativeMemory.Clear(start, (nuint)capacity);
    }

    AlignedBuffer(byte* mapping, int capacity)
    {
        start = mapping;
        (Capacity, isMapping) = (capacity, true);
    }

    public int Capacity { get; }

    /// <summary>The address to pass to the kernel. Valid only while a reference is held.</summary>
    internal long Address => (long)start;

    public override Memory<byte> Memory => CreateMemory(0, Capacity);

    /// <summary>Takes ownership of memory from mmap. The caller must dispose of the buffer.</summary>
    internal static AlignedBuffer OfMapping(byte* mapping, int capacity) => new AlignedBuffer(mapping, capacity).Rented();

    /// <summary>Returns an exact range, since the pool rounds the capacity up.</summary>
    public Memory<byte> Slice(int offset, int length) => CreateMemory(offset, length);

    public override Span<byte> GetSpan() => new(start, Capacity);

    public override MemoryHandle Pin(int elementIndex = 0)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)elementIndex, (uint)Capacity);
        Retain();
        return new MemoryHandle(start + elementIndex, pinnable: this);
    }

    public override void Unpin() => Release();

    /// <summary>Keeps the memory alive until <see cref="Release"/>.</summary>
    internal void Retain() => ObjectDisposedException.ThrowIf(Count(+1) == 0, this);

    internal void Release()
    {
        var before = Count(-1);
        if (before == 0)
        {
            throw new InvalidOperationException("A buffer was released more often than it was acquired: the same memory has two owners.");
        }

        if (before == 1 && (pool is null || !pool.TryReturn(this)))
        {
            Free();
        }
    }

    /// <summary>Gives the renter its reference. Only for a buffer that was just allocated or taken from the pool.</summary>
    internal AlignedBuffer Rented()
    {
        Volatile.Write(ref references, 1);
        Volatile.Write(ref rented, true);
        return this;
    }

    protected override void Dispose(bool disposing)
    {
        if (Interlocked.Exchange(ref rented, false))
        {
            Release();
        }
    }

    /// <returns>The previous reference count. A count of zero stays zero, because the memory has been pooled or freed.</returns>
    int Count(int change)
    {
        while (true)
        {
            var before = Volatile.Read(ref references);
            if (before == 0 || Interlocked.CompareExchange(ref references, before + change, before) == before)
            {
                return before;
            }
        }
    }

    /// <summary>Uses huge pages from 1 MiB up, so that the kernel and the device handle one segment per MiB instead of 256.</summary>
    static byte* Allocate(int capacity)
    {
        if (capacity < HugePageBytes / 2)
        {
            return (byte*)NativeMemory.AlignedAlloc((nuint)capacity, Alignment);
        }

        var lengthBytes = (nuint)Math.Max(capacity, HugePageBytes);
        var memory = NativeMemory.AlignedAlloc(lengthBytes, HugePageBytes);
        // Only a hint: if it fails, the kernel uses small pages.
        _ = Libc.madvise(memory, lengthBytes, Libc.MADV_HUGEPAGE);
        return (byte*)memory;
    }

    internal void Free()
    {
        if (start is not null && isMapping)
        {
            _ = Libc.munmap(start, (nuint)Capacity);
        }
        else
        {
            NativeMemory.AlignedFree(start);
        }

        start = null;
    }
}
