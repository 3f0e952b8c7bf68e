using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Volume;

/// <summary>The volumes of one metadata text by their tags, so that a look-up does not visit all of them.</summary>
public sealed class VolumeIndex
{
    private readonly ILookup<Guid?, Entry> byUuid, byParent, byImage;
    private readonly ILookup<int?, Entry> bySlot;

    public VolumeIndex(IEnumerable<VolumeFacts> volumes)
    {
        var all = volumes.Where(facts => !SpecialVolumes.IsSpecial(facts.Name))
            .Select((facts, order) => new Entry(order, facts, VolumeCatalogue.Uuid(facts.Name), VolumeTags.Parse(facts.Tags, out _)))
            .ToList();
        byUuid = all.ToLookup(one => (Guid?)one.Uuid);
        byParent = all.ToLookup(one => one.Tags.Parent);
        byImage = all.ToLookup(one => one.Tags.Image);
        bySlot = all.ToLookup(one => one.Tags.Slot);
    }

    /// <summary>Returns the given volumes, the rest of their images, their ancestors, and any LVs that claim the same slots.</summary>
    /// <param name="withClones">Also their children in other images, of which a template can have hundreds.</param>
    public IReadOnlyList<VolumeFacts> Around(IEnumerable<Guid> volumes, bool withClones)
    {
        // Always include LVs without an image tag, since they could be children of any volume.
        var near = volumes.SelectMany(uuid => byUuid[uuid])
            .SelectMany(one => byImage[one.Tags.Image].Concat(withClones ? byParent[one.Uuid] : []))
            .Concat(byImage[null]).DistinctBy(one => one.Order).ToList();
        var known = near.Select(one => one.Uuid).ToHashSet();
        for (var at = 0; at < near.Count; at++)
        {
            near.AddRange(new[] { near[at].Tags.Parent, near[at].Tags.PartOf }.OfType<Guid>()
                .Where(known.Add).SelectMany(other => byUuid[other]));
        }
        var sharing = near.Select(one => one.Tags.Slot).Distinct().SelectMany(slot => bySlot[slot]);
        return [.. sharing.OrderBy(one => one.Order).Select(one => one.Facts)];
    }

    /// <summary>Whether a volume has children in other images.</summary>
    public bool HasClones(VolumeInfo volume) => byParent[volume.Uuid].Any(child => child.Tags.Image != volume.Tags.Image);

    private sealed record Entry(int Order, VolumeFacts Facts, Guid Uuid, VolumeTags Tags);
}
