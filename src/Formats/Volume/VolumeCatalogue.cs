using System.Collections.Immutable;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Volume;

/// <summary>All volumes of a domain, each joined from its LV and its slot.</summary>
public static class VolumeCatalogue
{
    /// <param name="domain">The domain's UUID.</param>
    /// <param name="volumes">Every LV of the group. Special volumes are skipped.</param>
    /// <param name="readSlot">Returns the parsed slot with a given number, or null if it could not be read.</param>
    /// <returns>The volumes, in the order of <paramref name="volumes"/>.</returns>
    public static ImmutableArray<VolumeInfo> Join(Guid domain, IEnumerable<VolumeFacts> volumes, Func<int, SlotReading?> readSlot)
    {
        var parsed = volumes
            .Where(facts => !SpecialVolumes.IsSpecial(facts.Name))
            .Select(facts => (Facts: facts, Tags: VolumeTags.Parse(facts.Tags, out var wrong), Wrong: wrong))
            .ToList();
        var users = parsed.Where(entry => entry.Tags.Slot is not null).ToLookup(entry => entry.Tags.Slot!.Value, entry => entry.Facts.Name);
        ImmutableArray<VolumeInfo> joined =
        [
            .. parsed.Select(entry =>
            {
                var reading = entry.Tags.Slot is { } slot ? readSlot(slot) : null;
                return VolumeJoin.Join(domain, entry.Facts, entry.Tags, entry.Wrong, reading, users);
            }),
        ];
        return WithChains(joined);
    }

    /// <summary>Adds what depends on other volumes: chain problems, and the aliases of disks created by oVirt.</summary>
    public static ImmutableArray<VolumeInfo> WithChains(ImmutableArray<VolumeInfo> volumes) =>
        WithImages([.. volumes.Select(WithChain(volumes))]);

    /// <summary>Renews what depends on the other volumes of the same image.</summary>
    public static ImmutableArray<VolumeInfo> WithImages(ImmutableArray<VolumeInfo> volumes) =>
        OvirtNames.Apply(MergeLeftovers.Apply(volumes));

    private static Func<VolumeInfo, VolumeInfo> WithChain(ImmutableArray<VolumeInfo> joined)
    {
        if (joined.All(volume => volume.Parent == Guid.Empty && volume.Tags.PartOf is null))
        {
            return volume => volume;
        }

        // Two LV names that differ only in case are one UUID; LVM allows them.
        var byUuid = joined.Where(volume => volume.Uuid != Guid.Empty).DistinctBy(volume => volume.Uuid).ToDictionary(volume => volume.Uuid);
        return volume =>
            volume.Parent != Guid.Empty && ImageChain.Of(volume, byUuid.GetValueOrDefault) is ImageChain.Broken broken ? With(volume, broken.Kind, broken.Text)
            : volume.Tags.PartOf is { } gone && !byUuid.ContainsKey(gone) ? With(
                volume, VolumeProblemKind.HalfMerged,
                $"a merge of volume {gone} into it was interrupted, and that volume has since been deleted: " +
                $"this volume holds a mix of both. 'spm volume set {volume.Name} --legality legal' makes it usable as is")
            : volume;
    }

    private static VolumeInfo With(VolumeInfo volume, VolumeProblemKind kind, string text) =>
        volume with { Problems = new([.. volume.Problems, new VolumeProblem(kind, text)]) };

    /// <summary>The slots that any LV's tags claim, including LVs that are being created or removed.</summary>
    public static IEnumerable<int> TakenSlots(IEnumerable<VolumeFacts> volumes) =>
        volumes.Select(facts => VolumeTags.Parse(facts.Tags, out _).Slot).OfType<int>();

    internal static Guid Uuid(string name) => Guid.TryParseExact(name, "D", out var uuid) ? uuid : Guid.Empty;
}
