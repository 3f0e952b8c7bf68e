using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Volume;

/// <summary>The size that a guest sees of a raw volume. It can exceed the capacity in the slot (R53).</summary>
public static class RawSize
{
    private const int SectorBytes = 512;

    /// <summary>QEMU takes the size from the file, and can enlarge the file.</summary>
    public static long OfFile(long lengthBytes) => lengthBytes / SectorBytes * SectorBytes;

    /// <summary>A host serves whole extents. Of a parent, guests see only as much as its children cover.</summary>
    /// <param name="all">The volume's children, at least.</param>
    public static long OnLun(VolumeInfo volume, long extentBytes, IEnumerable<VolumeInfo> all)
    {
        var slot = volume.Slot!;
        var servedBytes = Math.Min(CowSizes.RawBytes(slot.CapacityBytes, extentBytes), volume.AllocatedBytes);
        // No guest writes to these, and the size of a template is part of its identity in other domains.
        if (servedBytes <= slot.CapacityBytes || slot.Role == VolumeRole.Shared || OvirtContent.Of(slot) is not null)
        {
            return slot.CapacityBytes;
        }
        if (ImageChain.ChildrenOf(volume.Uuid, all) is [_, ..] children)
        {
            return Math.Clamp(children.Max(child => child.Slot?.CapacityBytes ?? 0), slot.CapacityBytes, servedBytes);
        }
        // In a move, a parent arrives before its child.
        return slot.Role == VolumeRole.Internal ? slot.CapacityBytes : servedBytes;
    }
}
