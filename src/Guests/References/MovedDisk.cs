using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Guests.References;

/// <summary>Recognizes the elements that name a volume by its path in the storage domain from which it has arrived.</summary>
static class MovedDisk
{
    /// <summary>Whether an element must get this volume's new path.</summary>
    public static bool IsFollowedBy(DomainDisk element, VolumeInfo top, DiskMap disks) =>
        PathReference.InAnyDomain(element) is { } reference && Names(reference, top, disks) && !StandsForOtherDisk(reference, top, disks);

    /// <summary>Also accepts the path of a volume that has passed from the element's disk to this one.</summary>
    public static bool IsNamedBy(DomainDisk element, VolumeInfo top, DiskMap disks) =>
        PathReference.InAnyDomain(element) is { } reference && Names(reference, top, disks);

    static bool Names(PathReference reference, VolumeInfo top, DiskMap disks)
    {
        if (!Mentions(reference, top, disks))
        {
            return false;
        }
        // The id of one disk can be the UUID of another disk's volume.
        var link = DiskPaths.ParseLink(reference.FileName);
        if (link is { IsDisk: true } && !IsPermanentPathOf(reference, top, disks))
        {
            return false;
        }
        if (reference.ReadOnly && !reference.FollowsDisk)
        {
            return !DiskResolver.NamesOtherSnapshot(reference, link?.Id, top);
        }
        // R52: no guest follows content that a restore has replaced, even if its definition still names that volume.
        return disks.PartOf(top) switch
        {
            DiskPart.Top => true,
            DiskPart.Template => reference.ReadOnly,
            _ => false,
        };
    }

    static bool Mentions(PathReference reference, VolumeInfo top, DiskMap disks)
    {
        var name = LvmDeviceName.Unescape(reference.FileName);
        return name.Contains(top.Name, StringComparison.Ordinal) || name.Contains($".{disks.AddressOf(top)}", StringComparison.Ordinal);
    }

    static bool IsPermanentPathOf(PathReference reference, VolumeInfo top, DiskMap disks) =>
        disks.FindAddress(reference.Named)?.Uuid == top.Uuid && !StandsForOtherDisk(reference, top, disks);

    static bool StandsForOtherDisk(PathReference reference, VolumeInfo top, DiskMap disks)
    {
        if (reference.RecordedDisk is null)
        {
            return false;
        }
        var arrived = reference with { Layers = [new LayerName(top.Uuid, IsDisk: false)] };
        return DiskResolver.Resolve(arrived, disks).Volume?.Uuid != top.Uuid;
    }
}
