namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>A device's size, and the offset and number of its extents.</summary>
public readonly record struct PvExtents(long DeviceBytes, long StartBytes, long Count)
{
    public override string ToString() => $"{Count} extents from byte {StartBytes} of {DeviceBytes}";
}
