namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>A device range in a label. For a data area, size 0 means "to the end".</summary>
public readonly record struct DiskArea(long OffsetBytes, long SizeBytes);
