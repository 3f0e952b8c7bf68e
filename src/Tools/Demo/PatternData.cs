using System.Runtime.InteropServices;

namespace OvirtSpm.Tools.Demo;

/// <summary>A self-describing test pattern: every 16-byte cell encodes its volume and offset.</summary>
/// <remarks>
/// <code>
/// 0 u64 the cell's offset in the guest's disk, XOR the volume's tag
/// 8 u64 (offset + tag) × 0x9E3779B97F4A7C15: a check word, so that a flipped bit cannot produce another valid cell
/// </code>
/// The words are little-endian on all supported machines. Misplaced data thus reveals the offset that it belongs to.
/// </remarks>
public sealed class PatternData
{
    /// <summary>Offsets and lengths must be multiples of this size.</summary>
    public const int CellBytes = 16;

    const ulong Multiplier = 0x9E3779B97F4A7C15;

    readonly ulong tag;

    public PatternData(Guid volume)
    {
        Span<byte> bytes = stackalloc byte[16];
        volume.TryWriteBytes(bytes);
        var words = MemoryMarshal.Cast<byte, ulong>(bytes);
        // Set the lowest and highest bits so that neither word of the first cell is zero, which would look like a hole.
        tag = (words[0] ^ System.Numerics.BitOperations.RotateLeft(words[1], 23)) | 0x8000_0000_0000_0001;
    }

    public void Fill(long offset, Span<byte> target)
    {
        var words = Words(offset, target);
        var (first, second) = ((ulong)offset, ((ulong)offset + tag) * Multiplier);
        for (var at = 0; at + 1 < words.Length; at += 2)
        {
            words[at] = first ^ tag;
            words[at + 1] = second;
            first += CellBytes;
            second = unchecked(second + CellBytes * Multiplier);
        }
    }

    /// <returns>The byte index of the first incorrect cell in <paramref name="found"/>, or −1 if all are correct.</returns>
    public int FirstWrong(long offset, ReadOnlySpan<byte> found)
    {
        var words = Words(offset, found);
        var (first, second) = ((ulong)offset, ((ulong)offset + tag) * Multiplier);
        for (var at = 0; at + 1 < words.Length; at += 2)
        {
            if (((words[at] ^ first ^ tag) | (words[at + 1] ^ second)) != 0)
            {
                return at * sizeof(ulong);
            }
            first += CellBytes;
            second = unchecked(second + CellBytes * Multiplier);
        }
        return -1;
    }

    /// <summary>What a cell holds, for the message about the first wrong one.</summary>
    public string Describe(ReadOnlySpan<byte> cell)
    {
        var words = MemoryMarshal.Cast<byte, ulong>(cell[..CellBytes]);
        var offset = words[0] ^ tag;
        return (words[0] | words[1]) == 0 ? "zeros"
            : (offset + tag) * Multiplier == words[1] ? $"the data for offset {offset}"
            : $"foreign bytes {Convert.ToHexString(cell[..CellBytes])}";
    }

    static Span<ulong> Words(long offset, Span<byte> bytes)
    {
        Check(offset, bytes.Length);
        return MemoryMarshal.Cast<byte, ulong>(bytes);
    }

    static ReadOnlySpan<ulong> Words(long offset, ReadOnlySpan<byte> bytes)
    {
        Check(offset, bytes.Length);
        return MemoryMarshal.Cast<byte, ulong>(bytes);
    }

    static void Check(long offset, int length)
    {
        if (offset < 0 || offset % CellBytes != 0 || length % CellBytes != 0)
        {
            throw new ArgumentException($"{length} bytes at {offset} are not whole cells of {CellBytes} bytes");
        }
    }
}
