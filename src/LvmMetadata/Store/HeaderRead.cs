using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The result of reading a metadata area's header.</summary>
/// <param name="Error">Why the header is invalid; None if it is valid.</param>
/// <param name="Header">Meaningless unless there is no error.</param>
internal readonly record struct HeaderRead(HeaderError Error, MdaHeader Header)
{
    /// <summary>The header is valid, and points to a text that is in use.</summary>
    public bool NamesText => Error == HeaderError.None && Header.Committed is { IsEmpty: false, IsIgnored: false };

    /// <summary>Compares the size and checksum, because each copy has the text at an offset of its own.</summary>
    public bool NamesSameTextAs(TextLocation other) =>
        NamesText && Header.Committed.SizeBytes == other.SizeBytes && Header.Committed.Crc == other.Crc;

    public static async ValueTask<HeaderRead> ReadAsync(IPvArea pv, DiskArea area)
    {
        var buffer = DiskMemory.Rent(Math.Max(MdaHeader.Bytes, pv.SectorSize));
        var read = await ReadAsync(pv, area, buffer);
        DiskMemory.Return(buffer);
        return read;
    }

    public static async ValueTask<HeaderRead> ReadAsync(IPvArea pv, DiskArea area, Memory<byte> buffer)
    {
        // Read one sector: 512 bytes or 4 KiB.
        var bytes = buffer[..Math.Max(MdaHeader.Bytes, pv.SectorSize)];
        await pv.ReadAsync(area.OffsetBytes, bytes);
        return new HeaderRead(MdaHeader.TryParse(bytes.Span, area, out var header), header);
    }
}
