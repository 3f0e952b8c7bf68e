using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Compares the backing file in a qcow2 header with the pool's record, which is the only source of a chain.</summary>
/// <remarks>libvirt follows the headers, so one that disagrees would give a guest another volume.</remarks>
static class BackingRecord
{
    /// <returns>How the header differs from the record, as a clause for an error message; null if it agrees.</returns>
    /// <remarks>
    /// A live merge of release 1.1.0 through libvirt records qcow2 for a raw parent. Such a disk may be activated, because a guest that is
    /// given the whole chain ignores that; an attachment checks more closely.
    /// </remarks>
    public static string? Fault(Qcow2Extensions header, VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        string? FaultFor(Guid parent) =>
            Fault(header, parent, header.BackingFormat == "qcow2" ? VolumeFormat.Cow : find(parent)?.Slot?.Format ?? VolumeFormat.Cow);

        // During a merge, the header changes before the record does.
        return find(volume.Parent) is { } parent && IsMerging(volume, parent, find(parent.Parent)) && FaultFor(parent.Parent) is null
            ? null : FaultFor(volume.Parent);
    }

    /// <inheritdoc cref="Fault(Qcow2Extensions, VolumeInfo, Func{Guid, VolumeInfo})" path="/returns"/>
    public static string? Fault(Qcow2Extensions header, Guid parent, VolumeFormat format) => header.BackingFile switch
    {
        // 'virsh blockpull' copies the whole chain into the top volume and removes the name (G6). No other file is opened then.
        null => null,
        var name when BackingName.IsVolume(name) && BackingName.VolumeOf(name) == parent => FormatFault(header, format),
        var name => $"its header names the backing file '{name}', but its parent is {parent}",
    };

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

    /// <summary>The tools take the chain from the record, so a copy is always possible.</summary>
    public static string Advice(Guid volume) =>
        $"Copy the disk as the pool records it with 'spm volume create --from {Shell.Word(volume)}', or restore it from a backup";

    static bool IsMerging(VolumeInfo volume, VolumeInfo parent, VolumeInfo? next) => volume.Mark?.Kind == LiveKind.Pull
        || parent.Mark?.Kind == LiveKind.Commit || next?.Tags.PartOf == parent.Uuid || next?.Slot?.Legality == VolumeLegality.Illegal;
}
