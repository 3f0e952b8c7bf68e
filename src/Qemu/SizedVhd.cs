using System.Buffers.Binary;

namespace OvirtSpm.Qemu;

/// <summary>A VHD as its footer says it: QEMU reads all bytes up to the size that stands there.</summary>
/// <remarks>
/// For a VHD of most programs QEMU calculates a smaller disk from cylinders and heads, and the end would be lost. qemu-img has an option
/// against that, qemu-storage-daemon has none. Both believe the size where the creator is "qem2", so that is what they read.
/// <code>
/// 28 creator's name, 4 bytes   60 u32 type (3 dynamic: a copy of the footer is at the start)   64 u32 complement of the sum of all other bytes
/// </code>
/// Source: QEMU 7.2, block/vpc.c.
/// </remarks>
/// <param name="file">Its footer was checked.</param>
sealed class SizedVhd(IImageFile file) : IImageFile
{
    const int Bytes = 512, Creator = 28, Kind = 60, Sum = 64, Dynamic = 3;

    byte[]? changed;

    public long SizeBytes => file.SizeBytes;

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        await file.ReadAsync(offsetBytes, buffer);
        var footer = changed ??= await FooterAsync();
        Put(footer, SizeBytes - Bytes, offsetBytes, buffer.Span);
        if (BinaryPrimitives.ReadUInt32BigEndian(footer.AsSpan(Kind)) == Dynamic)
        {
            Put(footer, 0, offsetBytes, buffer.Span);
        }
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes) => file.RunAt(offsetBytes);

    public void Dispose() => file.Dispose();

    async Task<byte[]> FooterAsync()
    {
        var footer = new byte[Bytes];
        await file.ReadAsync(SizeBytes - Bytes, footer);
        "qem2"u8.CopyTo(footer.AsSpan(Creator));
        footer.AsSpan(Sum, 4).Clear();
        BinaryPrimitives.WriteUInt32BigEndian(footer.AsSpan(Sum), ~(uint)footer.Sum(value => value));
        return footer;
    }

    /// <summary>What of the footer lies in a piece of the file.</summary>
    static void Put(byte[] footer, long footerOffset, long offset, Span<byte> piece)
    {
        var (from, to) = (Math.Max(footerOffset, offset), Math.Min(footerOffset + Bytes, offset + piece.Length));
        if (from < to)
        {
            footer.AsSpan((int)(from - footerOffset), (int)(to - from)).CopyTo(piece[(int)(from - offset)..]);
        }
    }
}
