using System.Buffers.Binary;

namespace OvirtSpm.Qemu;

/// <summary>Patches a VHD's footer on read, so that QEMU uses the disk size recorded there.</summary>
/// <remarks>
/// For most creators, QEMU derives a smaller size from the CHS geometry, which would truncate the disk. qemu-img has an option to prevent
/// that, but qemu-storage-daemon does not. Both trust the size field if the creator is "qem2", so that name is substituted.
/// <code>
/// 28 creator, 4 bytes
/// 60 u32 type (3 = dynamic, with a copy of the footer at offset 0)
/// 64 u32 complement of the sum of all other bytes
/// </code>
/// Source: QEMU 7.2, block/vpc.c.
/// </remarks>
/// <param name="file">A VHD whose footer has been validated.</param>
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

    /// <summary>Copies the part of the footer that overlaps a buffer into that buffer.</summary>
    static void Put(byte[] footer, long footerOffset, long offset, Span<byte> piece)
    {
        var (from, to) = (Math.Max(footerOffset, offset), Math.Min(footerOffset + Bytes, offset + piece.Length));
        if (from < to)
        {
            footer.AsSpan((int)(from - footerOffset), (int)(to - from)).CopyTo(piece[(int)(from - offset)..]);
        }
    }
}
