using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The journal's record of a metadata text, which locates it without a header.</summary>
/// <param name="Places">The text's offset in each metadata area that is in use.</param>
public sealed record NamedText(MetadataVersion Version, int SizeBytes, uint Checksum, IReadOnlyList<long> Places);
