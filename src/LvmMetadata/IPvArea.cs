namespace OvirtSpm.LvmMetadata;

/// <summary>Port: I/O on a physical volume's whole device. Offsets are in bytes from its start.</summary>
/// <remarks>
/// Offset and length are multiples of <see cref="SectorSize"/>; anything else is refused before it reaches the device.
/// A write is durable only after a <see cref="FlushAsync"/> that began after it returned.
/// </remarks>
/// <exception cref="IOException">The device refused or failed; the message names offset, length and errno.</exception>
public interface IPvArea
{
    /// <summary>512 or 4096.</summary>
    int SectorSize { get; }

    long SizeBytes { get; }

    /// <summary>The device's name, for messages.</summary>
    string Name { get; }

    ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer);

    ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data);

    ValueTask FlushAsync();

    /// <summary>Whether the device supports forced unit access (FUA), which is faster than flushing its whole cache.</summary>
    bool ForcesWrites => false;

    /// <summary>Writes durably. Other writes are not necessarily flushed.</summary>
    async ValueTask WriteForcedAsync(long offsetBytes, ReadOnlyMemory<byte> data)
    {
        await WriteAsync(offsetBytes, data);
        await FlushAsync();
    }
}
