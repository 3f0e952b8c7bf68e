using System.Buffers;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Page-aligned memory outside the garbage collector's heap, as direct I/O wants it.</summary>
/// <remarks>
/// Counted: the renter holds one reference, every I/O that works on the memory another. Disposing gives back the renter's;
/// the memory returns to its pool when the last I/O has returned, so that a caller who gave up waiting for a stuck
/// device cannot have a later owner's bytes written, or a later owner's memory read into. There is no finalizer: a span does not
/// keep its owner alive, so memory that nobody disposed is better leaked than pulled away under an I/O.
/// </remarks>
public sealed unsafe class AlignedBuffer : MemoryManager<byte>
{
    public const int Alignment = 4096;

    const int HugePageBytes = 2 << 20;

    readonly AlignedBufferPool? pool;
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

    public int Capacity { get; }

    /// <summary>For the kernel, while a reference is held.</summary>
    internal long Address => (long)start;

    public override Memory<byte> Memory => CreateMemory(0, Capacity);

    /// <summary>Of <paramref name="length"/> bytes: a pool hands out the next larger size.</summary>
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

        if (before == 1 && (pool is null || !pool.TakeBack(this)))
        {
            Free();
        }
    }

    /// <summary>Only for whoever has just made it, or taken it from a pool: nobody else has it then.</summary>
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

    /// <returns>The references before. None stay none: the memory is the pool's again.</returns>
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

    /// <summary>In a huge page a MiB is one piece for the kernel and the device, not 256.</summary>
    static byte* Allocate(int capacity)
    {
        if (capacity < HugePageBytes / 2)
        {
            return (byte*)NativeMemory.AlignedAlloc((nuint)capacity, Alignment);
        }

        var lengthBytes = (nuint)Math.Max(capacity, HugePageBytes);
        var memory = NativeMemory.AlignedAlloc(lengthBytes, HugePageBytes);
        // Advice: a kernel that does not take it gives small pages.
        _ = Libc.madvise(memory, lengthBytes, Libc.MADV_HUGEPAGE);
        return (byte*)memory;
    }

    internal void Free()
    {
        if (start is not null)
        {
            NativeMemory.AlignedFree(start);
            start = null;
        }
    }
}
