using System.Buffers.Binary;
using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Reads a file's physical extents with FIEMAP.</summary>
/// <remarks>
/// Source: linux/fiemap.h.
/// <code>
/// struct fiemap (32 bytes)          0 u64 start   8 u64 length   16 u32 flags (1: flush first)   20 u32 found   24 u32 room
/// struct fiemap_extent (56 bytes)   0 u64 in the file   8 u64 on the device   16 u64 length   40 u32 flags
/// </code>
/// </remarks>
static unsafe class FileExtents
{
    const nuint FS_IOC_FIEMAP = 0xC020660B;
    const int HeadBytes = 32, ExtentBytes = 56, Room = 512;
    const uint FlushFirst = 1, Last = 1, NoPlace = 2 | 4 | InMetadata, Encoded = 8, InMetadata = 0x200, Unwritten = 0x800, Shared = 0x2000;

    public static IReadOnlyList<Extent> Read(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var buffer = new byte[HeadBytes + (Room * ExtentBytes)];
        var found = new List<Extent>();
        for (var at = 0L; ;)
        {
            var head = buffer.AsSpan(0, HeadBytes);
            head.Clear();
            BinaryPrimitives.WriteInt64LittleEndian(head, at);
            BinaryPrimitives.WriteInt64LittleEndian(head[8..], long.MaxValue - at);
            BinaryPrimitives.WriteUInt32LittleEndian(head[16..], FlushFirst);
            BinaryPrimitives.WriteUInt32LittleEndian(head[24..], Room);
            fixed (byte* bytes = buffer)
            {
                if (Libc.ioctl((int)file.DangerousGetHandle(), FS_IOC_FIEMAP, bytes) != 0)
                {
                    throw new IOException($"{path}: its data extents cannot be read: {Errno.Text(Marshal.GetLastPInvokeError())}.");
                }
            }
            var count = (int)BinaryPrimitives.ReadUInt32LittleEndian(buffer.AsSpan(20));
            for (var i = 0; i < count; i++)
            {
                var entry = buffer.AsSpan(HeadBytes + (i * ExtentBytes), ExtentBytes);
                var (start, device, length, flags) = (
                    BinaryPrimitives.ReadInt64LittleEndian(entry), BinaryPrimitives.ReadInt64LittleEndian(entry[8..]), BinaryPrimitives.ReadInt64LittleEndian(entry[16..]),
                    BinaryPrimitives.ReadUInt32LittleEndian(entry[40..]));
                found.Add(new Extent(start, length, (flags & (NoPlace | Encoded)) != 0 ? null : device, (flags & Unwritten) != 0, (flags & Shared) != 0));
                at = start + length;
                if ((flags & Last) != 0)
                {
                    return found;
                }
            }
            if (count == 0)
            {
                return found;
            }
        }
    }

    /// <summary>Classifies the ranges of a file as zeros, data, or unchanged since <paramref name="before"/>.</summary>
    /// <param name="before">
    /// The extents of an earlier snapshot, which must still exist. A range at the same device offset has not been written since.
    /// </param>
    public static IReadOnlyList<ChangedRun> Compare(IReadOnlyList<Extent> now, IReadOnlyList<Extent>? before, long sizeBytes)
    {
        var edges = now.Concat(before ?? []).SelectMany(extent => (long[])[extent.Start, extent.End]).Append(0).Append(sizeBytes).Where(edge => edge <= sizeBytes).Distinct().Order().ToList();
        var (mine, theirs) = (new Cursor(now), new Cursor(before ?? []));
        var runs = new List<ChangedRun>();
        foreach (var (start, end) in edges.Zip(edges.Skip(1)))
        {
            var (here, there) = (mine.At(start), theirs.At(start));
            var kind = before is not null && SamePlace(here, there, start) ? RunKind.Same : here is null or { IsUnwritten: true } ? RunKind.Zero : RunKind.Data;
            if (runs is [.., var last] && last.Kind == kind)
            {
                runs[^1] = last with { Length = last.Length + end - start };
            }
            else
            {
                runs.Add(new ChangedRun(start, end - start, kind));
            }
        }
        return runs;
    }

    static bool SamePlace(Extent? here, Extent? there, long at)
    {
        var (isZero, wasZero) = (here is null or { IsUnwritten: true }, there is null or { IsUnwritten: true });
        return isZero && wasZero || (!isZero && !wasZero && here!.Value.DeviceAt(at) is { } place && place == there!.Value.DeviceAt(at));
    }

    /// <param name="Device">The offset on the device; null if it is unknown or the data is encoded, as by compression.</param>
    /// <param name="IsUnwritten">The extent is allocated but reads as zeros.</param>
    /// <param name="IsShared">The extent is shared with another file or snapshot.</param>
    public readonly record struct Extent(long Start, long Length, long? Device, bool IsUnwritten, bool IsShared)
    {
        public long End => Start + Length;

        public long? DeviceAt(long offset) => Device + offset - Start;
    }

    /// <summary>Looks up extents by offset. Offsets must be queried in ascending order.</summary>
    sealed class Cursor(IReadOnlyList<Extent> extents)
    {
        int next;

        public Extent? At(long offset)
        {
            while (next < extents.Count && extents[next].End <= offset)
            {
                next++;
            }
            return next < extents.Count && extents[next].Start <= offset ? extents[next] : null;
        }
    }
}
