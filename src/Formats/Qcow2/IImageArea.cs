namespace OvirtSpm.Formats.Qcow2;

/// <summary>Read access to one disk image: a file, a device, or a volume's extents on a LUN.</summary>
public interface IImageArea
{
    /// <summary>The size when the image was opened. Reads must stay within it.</summary>
    long SizeBytes { get; }

    /// <summary>Reads a range within the image. The offset and length need not be aligned.</summary>
    /// <exception cref="IOException">The storage failed.</exception>
    ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer);
}
