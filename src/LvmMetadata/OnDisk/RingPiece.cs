namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>A byte range relative to the start of a metadata area; <c>EndBytes</c> is exclusive.</summary>
public readonly record struct RingPiece(long StartBytes, long EndBytes)
{
    public long LengthBytes => EndBytes - StartBytes;

    public bool Overlaps(RingPiece other) => StartBytes < other.EndBytes && other.StartBytes < EndBytes;
}
