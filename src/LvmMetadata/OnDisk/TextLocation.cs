namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>A header's pointer to a metadata text.</summary>
/// <param name="OffsetBytes">The text's offset from the start of the metadata area; 0 if there is no text.</param>
/// <param name="SizeBytes">The size, including the closing NUL.</param>
/// <param name="Crc">The checksum of the text, including the NUL.</param>
/// <param name="Flags">Bit 0 marks the metadata area as ignored.</param>
public readonly record struct TextLocation(long OffsetBytes, long SizeBytes, uint Crc, uint Flags)
{
    public bool IsIgnored => (Flags & 1) != 0;

    public bool IsEmpty => OffsetBytes == 0;

    public override string ToString() => $"offset {OffsetBytes} size {SizeBytes} crc {Crc:x8} flags {Flags}";
}
