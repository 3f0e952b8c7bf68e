using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>The places where the draft's volumes end, at which the allocator leaves them room to grow.</summary>
public sealed partial class VolumeGroupDraft
{
    /// <summary>Null until an extend needs a new segment.</summary>
    private HashSet<Placement?>? ends;

    private static Placement? EndOf(LogicalVolume? volume) => volume is { IsLinear: true, Segments: [.., var last] }
        ? new Placement(last.Areas[0].PvIndex, last.Areas[0].StartExtent + last.ExtentCount)
        : null;

    private bool IsVolumeEnd(Placement place)
    {
        ends ??= [.. From.LogicalVolumes.Where(volume => !changes.ContainsKey(volume.Text.Ordinal)).Concat(changes.Values).Select(EndOf)];
        return ends.Contains(place);
    }

    private void MoveEnd(LogicalVolume? before, LogicalVolume? after)
    {
        ends?.Remove(EndOf(before));
        ends?.Add(EndOf(after));
    }
}
