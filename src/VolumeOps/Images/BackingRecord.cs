using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Compares the backing file in a qcow2 header with the pool's record, which is the only source of a chain.</summary>
/// <remarks>libvirt follows the headers, so one that disagrees would give a guest another volume.</remarks>
static class BackingRecord
{
    /// <returns>How the name differs from the record, as a clause for an error message; null if it agrees, or if there is none.</returns>
    public static string? NameFault(Qcow2Extensions header, IReadOnlyCollection<Guid> parents)
    {
        if (header.BackingFile is not { } name)
        {
            return null;
        }
        var isParent = BackingName.IsVolume(name) && BackingName.VolumeOf(name) is { } named && parents.Contains(named);
        return isParent ? null : $"its header names the backing file '{name}', but its parent is {parents.First()}";
    }

    /// <returns>How the name or the format differs from the record; null if both agree.</returns>
    public static string? Fault(Qcow2Extensions header, Guid parent, VolumeFormat format) => header.BackingFile is null
        ? $"its header names no backing file, but its parent is {parent}" : NameFault(header, [parent]) ?? FormatFault(header, format);

    /// <remarks>
    /// Without a format, QEMU guesses it from the content, which a guest controls in a raw volume. A live job writes the protocol's name
    /// for a raw volume that QEMU has opened without a format driver.
    /// </remarks>
    public static string? FormatFault(Qcow2Extensions header, VolumeFormat parent) => (parent, header.BackingFormat) switch
    {
        (VolumeFormat.Cow, null or "qcow2") or (VolumeFormat.Raw, "raw" or "file" or "host_device" or "nbd") => null,
        (_, var stated) => $"its header gives the backing file {(stated is null ? "no format" : $"the format '{stated}'")}, "
            + $"but its parent is {(parent == VolumeFormat.Raw ? "raw" : "qcow2")}",
    };

    /// <summary>The recorded parent, and during a merge the next one: the header changes before the record does.</summary>
    public static IReadOnlyCollection<Guid> ParentsOf(VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        if (find(volume.Parent) is not { } parent || find(parent.Parent) is not { } next)
        {
            return [volume.Parent];
        }
        var isMerging = volume.Mark?.Kind == LiveKind.Pull || parent.Mark?.Kind == LiveKind.Commit || next.Tags.PartOf == parent.Uuid
            || next.Slot?.Legality == VolumeLegality.Illegal;
        return isMerging ? [parent.Uuid, next.Uuid] : [parent.Uuid];
    }

    /// <summary>The tools take the chain from the record, so a copy is always possible.</summary>
    public static string Advice(Guid volume) =>
        $"Copy the disk as the pool records it with 'spm volume create --from {volume}', or restore it from a backup";
}
