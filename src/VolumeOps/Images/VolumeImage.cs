using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Reads a volume directly from its devices, without activating it.</summary>
/// <param name="owner">Disposed together with this image; null if the caller keeps the devices open.</param>
public sealed class VolumeImage(SegmentTable table, IDisposable? owner = null) : IImageFile
{
    /// <summary>Bounds the size of one read, and thus of the bounce buffer for unaligned reads.</summary>
    const int LongestRead = 4 << 20;

    public long SizeBytes => table.AllocatedBytes;

    /// <summary>Set for a copy, whose reads share the devices with guests.</summary>
    internal RequestLimit? Limit { get; init; }

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        if (Limit is not null)
        {
            await Limit.RunAsync(buffer.Length, (at, length) => ReadSectorsAsync(offsetBytes + at, buffer.Slice(at, length)));
            return;
        }
        while (buffer.Length > 0)
        {
            var part = buffer[..Math.Min(buffer.Length, LongestRead)];
            await ReadSectorsAsync(offsetBytes, part);
            offsetBytes += part.Length;
            buffer = buffer[part.Length..];
        }
    }

    /// <inheritdoc cref="SegmentTable.FirstPiece"/>
    public VolumeSegment FirstPiece(long offsetBytes, long lengthBytes) => table.FirstPiece(offsetBytes, lengthBytes);

    public void Dispose() => owner?.Dispose();

    async ValueTask ReadSectorsAsync(long offsetBytes, Memory<byte> part)
    {
        var sector = table.Devices[0].SectorSize;
        var from = offsetBytes / sector * sector;
        var to = (offsetBytes + part.Length + sector - 1) / sector * sector;
        var whole = from == offsetBytes && to - from == part.Length ? part : new byte[to - from];
        var done = 0;
        foreach (var piece in table.Locate(from, to - from))
        {
            await piece.Device.ReadAsync(piece.DeviceOffsetBytes, whole.Slice(done, (int)piece.LengthBytes));
            done += (int)piece.LengthBytes;
        }
        if (!whole.Equals(part))
        {
            whole.Slice((int)(offsetBytes - from), part.Length).CopyTo(part);
        }
    }
}
