using System.Security.Cryptography;

namespace OvirtSpm.Formats.Volume;

/// <summary>R52: the id that the parent of a manual overlay gets when it becomes a disk of its own.</summary>
/// <remarks>
/// The first such id is the parent's UUID. The next overlay can take that id away, so a parent that has a label gets a derived one. Its
/// first half comes from the parent, so that the parent's readers can recognize it, and its second half from the overlay.
/// </remarks>
public static class SeparatedId
{
    /// <param name="holder">The top that keeps the parent's former id.</param>
    public static Guid For(VolumeInfo parent, VolumeInfo holder, DiskMap disks) =>
        parent.Slot.DiskId() is null && disks.AddressOf(parent) == parent.Uuid
            ? parent.Uuid
            : new([.. HalfOf(parent.Uuid), .. HalfOf(holder.Uuid)]);

    public static bool IsOf(Guid id, VolumeInfo parent) => id == parent.Uuid || id.ToByteArray().AsSpan().StartsWith(HalfOf(parent.Uuid));

    private static byte[] HalfOf(Guid uuid) => SHA256.HashData(uuid.ToByteArray())[..8];
}
