using System.Collections.Immutable;
using System.Text;

namespace OvirtSpm.Formats.Volume;

/// <summary>Assigns the alias of a disk created by oVirt to its top volume, where ovirt-spm expects it.</summary>
/// <remarks>
/// oVirt's engine writes the alias to the first volume, leaves the description of each snapshot layer empty, and writes later edits to
/// whichever volume is then the top. Its descriptions always have a <c>DiskDescription</c>, which distinguishes them from the parent of a
/// manual overlay; that parent keeps its name.
/// </remarks>
public static class OvirtNames
{
    /// <summary>A longer description could leave no room in the top's slot for the marks of a snapshot.</summary>
    private const int LongestInheritedBytes = 100;

    /// <summary>
    /// Sets <see cref="VolumeInfo.ImpliedDescription"/>. To name a top volume, the list must contain its chain; to name a lower layer, its
    /// whole image.
    /// </summary>
    public static ImmutableArray<VolumeInfo> Apply(ImmutableArray<VolumeInfo> volumes)
    {
        var images = volumes.Where(IsNamedByOvirt).Select(volume => volume.Slot!.Image).ToHashSet();
        Dictionary<Guid, string> implied = [];
        var layers = volumes.Where(one => one.Slot is { } slot && images.Contains(slot.Image) && !one.Tags.Initializing)
            .DistinctBy(one => one.Uuid).ToDictionary(one => one.Uuid);
        var parents = layers.Values.Select(one => one.Parent).ToHashSet();
        foreach (var top in layers.Values.Where(one => !parents.Contains(one.Uuid) && one.Mark?.Kind != LiveKind.Spare))
        {
            if (!top.Has(VolumeProblemKind.MergeLeftover))
            {
                Name(LayersOf(top, layers.GetValueOrDefault), implied);
            }
            else if (IsNamedByOvirt(top))
            {
                implied[top.Uuid] = "";
            }
        }
        return ImmutableArray.CreateRange(volumes, one => implied.GetValueOrDefault(one.Uuid) is var text && text != one.ImpliedDescription
            ? one with { ImpliedDescription = text } : one);
    }

    public static bool IsNamedByOvirt(VolumeInfo volume) => volume.Slot is { Role: not VolumeRole.Shared } slot
        && slot.Description.Contains("\"DiskDescription\"", StringComparison.Ordinal) && !slot.IsSnapshot() && slot.Alias is not null;

    /// <summary>A volume and those below it in the same image, as far as they can be read.</summary>
    public static List<VolumeInfo> LayersOf(VolumeInfo top, Func<Guid, VolumeInfo?> find)
    {
        List<VolumeInfo> layers = [top];
        HashSet<Guid> seen = [Guid.Empty, top.Uuid];
        while (seen.Add(layers[^1].Parent) && find(layers[^1].Parent) is { Slot: { Role: not VolumeRole.Shared } slot } parent
            && slot.Image == top.Slot?.Image)
        {
            layers.Add(parent);
        }
        return layers;
    }

    private static void Name(List<VolumeInfo> layers, Dictionary<Guid, string> implied)
    {
        var (top, named) = (layers[0], layers.FindAll(layer => layer.Slot!.Alias is not null && !layer.Slot.IsSnapshot()));
        if (named is not [{ Slot: { Alias: { } alias } uppermost }, ..] || top.Slot!.IsSnapshot())
        {
            return;
        }
        if (IsNamedByOvirt(named[0]) && named[0] != top)
        {
            implied[top.Uuid] = Encoding.UTF8.GetByteCount(uppermost.Description) <= LongestInheritedBytes ? uppermost.Description
                : DiskAlias.Rename("""{"DiskAlias":"","DiskDescription":""}""", alias);
            implied[top.Uuid] = DiskLabel.SetId(ProtectionLabel.Set(implied[top.Uuid], top.Slot.IsProtected()), top.Slot.DiskId());
        }
        // The highest layer named by oVirt keeps its alias if it is the top, or if an overlay above it has a different alias.
        var ovirts = named.FindAll(IsNamedByOvirt);
        var keepsName = ovirts is [var first, ..] && (first == top || first.Slot!.Alias != alias);
        foreach (var layer in ovirts.Skip(keepsName ? 1 : 0))
        {
            var snapshot = layer.Slot!.Alias == alias ? $"{layer.Uuid}"[..8] : layer.Slot.Alias;
            implied[layer.Uuid] = DiskAlias.Rename(layer.Slot.Description, $"{alias}@{snapshot}");
        }
    }
}
