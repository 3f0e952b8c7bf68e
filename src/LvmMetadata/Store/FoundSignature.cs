namespace OvirtSpm.LvmMetadata.Store;

/// <summary>A signature of existing data on a device.</summary>
/// <param name="What">A description, such as <c>ext2/3/4 file system</c>.</param>
/// <param name="OffsetBytes">The device offset of the signature's magic bytes.</param>
/// <param name="LengthBytes">The number of bytes to zero in order to erase the signature.</param>
public sealed record FoundSignature(string What, long OffsetBytes, int LengthBytes)
{
    public override string ToString() => $"{What} at byte {OffsetBytes}";
}
