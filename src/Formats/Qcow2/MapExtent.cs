namespace OvirtSpm.Formats.Qcow2;

/// <summary>A range of the virtual disk with a uniform allocation status.</summary>
/// <param name="Offset">The offset in the image or its data file. Null if the range has no cluster or is compressed.</param>
public readonly record struct MapExtent(long Start, long Length, MapKind Kind, long? Offset);

public enum MapKind
{
    /// <summary>Reads from the backing file, or as zeros without one.</summary>
    Unallocated,

    /// <summary>Reads as zeros, whatever the backing file has.</summary>
    Zero,
    Data,
    Compressed,
}
