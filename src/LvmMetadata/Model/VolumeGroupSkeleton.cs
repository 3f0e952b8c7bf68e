using System.Collections.Immutable;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>A group's text without its logical volumes, as fragments that are written back verbatim.</summary>
/// <remarks>
/// The text is: <c>Open</c>, the items in order (one of them stands for the logical volumes), <c>Close</c>, <c>Trailer</c>.
/// Each piece begins where the one before it ends, so white space and comments belong to the piece that follows them.
/// </remarks>
/// <param name="Open">The group's opening text, <c>name {</c>.</param>
/// <param name="Items">Keys and sections of the group in text order.</param>
/// <param name="LvOpen">White space and <c>logical_volumes {</c>.</param>
/// <param name="LvClose">What follows the last volume, up to the section's brace.</param>
/// <param name="LvAbsent">The text written instead of the section while there are no volumes.</param>
/// <param name="Close">White space and the group's closing brace.</param>
/// <param name="Trailer">Everything after the group's closing brace: version, description, writer and time.</param>
/// <param name="ForeignTrailer">Unknown items of the trailer, which are preserved when it is rewritten.</param>
internal sealed record VolumeGroupSkeleton(
    ReadOnlyMemory<byte> Open,
    ImmutableArray<SkeletonItem> Items,
    ReadOnlyMemory<byte> LvOpen,
    ReadOnlyMemory<byte> LvClose,
    ReadOnlyMemory<byte> LvAbsent,
    ReadOnlyMemory<byte> Close,
    ReadOnlyMemory<byte> Trailer,
    ReadOnlyMemory<byte> ForeignTrailer);
