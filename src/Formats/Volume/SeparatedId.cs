using System.Security.Cryptography;

namespace OvirtSpm.Formats.Volume;

/// <summary>R52: the id that the parent of a manual overlay gets when it becomes a disk of its own.</summary>
/// <remarks>
/// It is not the parent's UUID, which the next overlay would take away, and which a restore of the former disk can bring back. Its first
/// half comes from the parent, so that the parent's readers can recognize it. Its second half is random, because a parent
/// can be separated from the same overlay again after a move has copied both.
/// </remarks>
public static class SeparatedId
{
    public static Guid For(VolumeInfo parent, Guid random) => new([.. HalfOf(parent.Uuid), .. HalfOf(random)]);

    /// <remarks>A parent that an earlier release has separated has its UUID as its id.</remarks>
    public static bool IsOf(Guid id, VolumeInfo parent) => id == parent.Uuid || id.ToByteArray().AsSpan().StartsWith(HalfOf(parent.Uuid));

    private static byte[] HalfOf(Guid uuid) => SHA256.HashData(uuid.ToByteArray())[..8];
}
