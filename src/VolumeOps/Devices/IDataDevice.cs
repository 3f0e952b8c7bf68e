using System.Buffers;

namespace OvirtSpm.VolumeOps.Devices;

/// <summary>A device that stores volume data. Offsets and lengths are in bytes, and must be sector-aligned.</summary>
/// <remarks>
/// Misaligned or out-of-range requests throw <see cref="ArgumentOutOfRangeException"/> before they reach the device. A write is durable
/// once a <see cref="FlushAsync"/> that started after its completion has completed. I/O cannot be cancelled: it may land after its caller
/// has stopped waiting.
/// </remarks>
/// <exception cref="IOException">The device failed; the message names device, offset, length and errno.</exception>
public interface IDataDevice
{
    string Name { get; }

    /// <summary><c>MAJOR:MINOR</c>; null for a file.</summary>
    string? Number => null;

    /// <summary>The logical sector size in bytes: 512 or 4096.</summary>
    int SectorSize { get; }

    long SizeBytes { get; }

    /// <summary>Zeroing is cheap: it is offloaded to the storage, or punches a hole in a file.</summary>
    bool ZeroIsFast { get; }

    /// <summary>Memory that the device reads and writes without copying it, and that is not cleared; null if any memory will do.</summary>
    IMemoryOwner<byte>? RentBuffer(int lengthBytes) => null;

    ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer);

    ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data);

    /// <summary>Completes once this data is durable. Other writes are not necessarily flushed.</summary>
    ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data);

    ValueTask FlushAsync();

    /// <summary>Makes the range read as zeros.</summary>
    /// <param name="mayPunch">The range may be deallocated in the underlying file system; otherwise it stays allocated.</param>
    ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch);

    /// <summary>Has the storage copy a range of another device to this offset, without passing the data through this host.</summary>
    /// <returns>False if the storage cannot, or has failed. A part of the range may have been copied.</returns>
    ValueTask<bool> TryCopyAsync(long offsetBytes, VolumeSegment source) => new(false);

    /// <summary>The maximum length of one discard; 0 if the device does not support discards.</summary>
    long DiscardStepBytes => 32L << 20;

    /// <summary>Advises the device that the range is unused. Its contents are undefined afterwards.</summary>
    ValueTask DiscardAsync(long offsetBytes, long lengthBytes);
}
