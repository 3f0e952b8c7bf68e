using System.Buffers.Binary;
using System.Text;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Reads the names of an image's internal snapshots. QEMU writes them through at once, so a guest may be running.</summary>
/// <remarks>
/// It reads only the header's fields 0 (u32 magic), 60 (u32 count) and 64 (u64 table offset) and the <see cref="Qcow2Snapshots"/> table,
/// so that a fault elsewhere in the image hides no snapshot.
/// </remarks>
public static class Qcow2SnapshotNames
{
    public const int MostNames = 100;
    private const int HeaderBytes = 72, LongestNameBytes = 256;

    /// <returns>The first <see cref="MostNames"/> names. A snapshot whose name is empty or unreadable is called <c>#NUMBER</c>.</returns>
    public static async Task<IReadOnlyList<string>> ReadAsync(IImageArea area)
    {
        var header = await TryReadAsync(area, 0, HeaderBytes);
        if (header is null || !header.AsSpan().StartsWith<byte>([(byte)'Q', (byte)'F', (byte)'I', 0xFB]))
        {
            return [];
        }
        var count = Math.Min(BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(60)), MostNames);
        var at = BinaryPrimitives.ReadInt64BigEndian(header.AsSpan(64));
        List<string> names = [];
        while (names.Count < count)
        {
            string? name = null;
            if (await TryReadAsync(area, at, Qcow2Snapshots.EntryBytes) is { } entry)
            {
                name = await NameAsync(area, at, entry);
                at += Qcow2Snapshots.LengthOf(entry);
            }
            names.Add(string.IsNullOrEmpty(name) ? $"#{names.Count + 1}" : name);
        }
        return names;
    }

    private static async Task<string?> NameAsync(IImageArea area, long entryOffset, byte[] entry)
    {
        var idOffset = entryOffset + Qcow2Snapshots.EntryBytes + BinaryPrimitives.ReadUInt32BigEndian(entry.AsSpan(36));
        var nameOffset = idOffset + BinaryPrimitives.ReadUInt16BigEndian(entry.AsSpan(12));
        var length = Math.Min((int)BinaryPrimitives.ReadUInt16BigEndian(entry.AsSpan(14)), LongestNameBytes);
        return await TryReadAsync(area, nameOffset, length) is { } name ? Encoding.UTF8.GetString(name) : null;
    }

    private static async Task<byte[]?> TryReadAsync(IImageArea area, long offsetBytes, int length)
    {
        if (offsetBytes < 0 || offsetBytes > area.SizeBytes - length)
        {
            return null;
        }
        var bytes = new byte[length];
        await area.ReadAsync(offsetBytes, bytes);
        return bytes;
    }
}
