using OvirtSpm.VolumeOps;
using static OvirtSpm.Formats.Volume.VolumeReference;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Finds a disk by a name that survives snapshots and merges: the UUID of its image.</summary>
static class DiskLookup
{
    /// <summary>The image's UUID for the top of a disk; the volume's own for a snapshot, or for one of several branches.</summary>
    public static Guid IdOf(VolumeInfo volume, IReadOnlyList<VolumeInfo> all) =>
        volume.Slot is { } slot && TopsOf(slot.Image, all) is [var top] && top.Uuid == volume.Uuid ? slot.Image : volume.Uuid;

    /// <param name="reference">A volume's UUID, UUID prefix or alias, or the UUID of an image.</param>
    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public static VolumeInfo Find(string reference, IReadOnlyList<VolumeInfo> all) =>
        (Guid.TryParseExact(reference.Trim(), "D", out var image) ? TopsOf(image, all) : []) switch
        {
            [] => VolumeLookup.Find(reference, all),
            [var top] => top,
            var several => throw Refusal.Invalid($"image {image} has several top volumes. Specify one of them: "
                + $"{string.Join(", ", several.Select(top => top.Name))}."),
        };

    public static VolumeInfo? TryFind(Guid disk, IReadOnlyList<VolumeInfo> all) =>
        TopsOf(disk, all) is [var top] ? top : all.FirstOrDefault(volume => volume.Uuid == disk);

    /// <summary>The tops of all disks and templates.</summary>
    public static IEnumerable<(Guid Id, VolumeInfo Top)> All(IReadOnlyList<VolumeInfo> all) =>
        all.Where(volume => volume.Slot is not null && volume.Slot.Guest() is null)
            .GroupBy(volume => volume.Slot!.Image).Select(image => TopsOf(image.Key, [.. image]))
            .SelectMany(tops => tops.Select(top => (tops.Count == 1 ? top.Slot!.Image : top.Uuid, top)));
}
