using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Edit;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>Derived state that is carried from commit to commit instead of being recomputed.</summary>
/// <param name="Skeleton">The text without its volumes.</param>
/// <param name="Free">Extents that nothing uses.</param>
/// <param name="BlockBytes">Sum of the lengths of all volumes' blocks.</param>
/// <param name="UncountableVolume">A volume whose extents cannot be determined, which prevents allocation; null if there is none.</param>
internal sealed record VolumeGroupInterior(
    VolumeGroupSkeleton Skeleton, NameIndex ByName, FreeSpace Free, long BlockBytes, string? UncountableVolume)
{
    /// <summary>The UUIDs of all volumes; null until a volume is created.</summary>
    public ImmutableHashSet<LvmUuid>? Ids { get; init; }
}
