namespace OvirtSpm.LvmMetadata.Model;

/// <summary>A logical volume's own bytes inside the group's text.</summary>
/// <param name="Block">The text from the end of the previous item, including white space, to the volume's closing brace.</param>
/// <param name="Ordinal">A number that increases in text order and is stable across edits, for finding the volume by binary search.</param>
internal readonly record struct LogicalVolumeText(ReadOnlyMemory<byte> Block, int Ordinal);
