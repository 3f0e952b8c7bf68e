namespace OvirtSpm.Formats.SpmVolume;

/// <summary>Bytes to be written to the LV <c>spm</c>, whole sectors.</summary>
/// <param name="OffsetBytes">The offset from the start of the <c>spm</c> volume.</param>
public sealed record SectorWrite(long OffsetBytes, byte[] Bytes);
