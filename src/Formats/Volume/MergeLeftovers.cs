using System.Collections.Immutable;

namespace OvirtSpm.Formats.Volume;

/// <summary>Finds the layers that oVirt has merged and failed to delete: they are internal and childless, beside the real top.</summary>
internal static class MergeLeftovers
{
    /// <summary>Adds the problem, or removes it where it has ceased to apply. The list must contain whole images.</summary>
    public static ImmutableArray<VolumeInfo> Apply(ImmutableArray<VolumeInfo> volumes)
    {
        if (!volumes.Any(volume => IsCandidate(volume) || volume.Has(VolumeProblemKind.MergeLeftover)))
        {
            return volumes;
        }
        var parents = volumes.Select(volume => volume.Parent).ToHashSet();
        var withTop = volumes.Where(volume => volume is { Slot.Role: VolumeRole.Leaf, Tags.MovedFrom: null, Mark: null })
            .Select(volume => volume.Slot!.Image).ToHashSet();
        return ImmutableArray.CreateRange(volumes, volume =>
            Mark(volume, IsCandidate(volume) && !parents.Contains(volume.Uuid) && withTop.Contains(volume.Slot!.Image)));
    }

    /// <summary>Our own snapshots and operations are excluded, because their recovery cleans up after them.</summary>
    private static bool IsCandidate(VolumeInfo volume) =>
        volume is { Slot.Role: VolumeRole.Internal, Tags.IsUsable: true, Mark: null } && !volume.Slot.IsSnapshot();

    private static VolumeInfo Mark(VolumeInfo volume, bool isLeftover) =>
        isLeftover == volume.Has(VolumeProblemKind.MergeLeftover) ? volume : volume with
        {
            Problems = new(isLeftover
                ? [.. volume.Problems, new(VolumeProblemKind.MergeLeftover,
                    $"a merge left it behind, and its disk does not use it. Delete it with 'spm volume delete {volume.Name}'")]
                : [.. volume.Problems.Where(problem => problem.Kind != VolumeProblemKind.MergeLeftover)]),
        };
}
