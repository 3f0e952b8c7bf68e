namespace OvirtSpm.Leases;

/// <summary>A range of shared storage that holds leases: whole sectors at fixed places.</summary>
/// <remarks>
/// Offsets are relative to the start of the range. The implementation rejects offsets and lengths that are not multiples of
/// <see cref="SectorSize"/>. I/O cannot be canceled: a caller that stops waiting must not touch the buffer until the call completes, and an
/// abandoned write may still land.
/// </remarks>
/// <exception cref="IOException">The device refused or failed; the message names offset, length and errno.</exception>
public interface ILeaseArea
{
    /// <summary>The sector size in bytes: 512 or 4096.</summary>
    int SectorSize { get; }

    long SizeBytes { get; }

    ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer);

    /// <summary>Returns when the bytes are durable.</summary>
    ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data);
}
