using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>An ovirt-spm text that this host has seen, against which a later foreign text is validated (R22).</summary>
/// <param name="IsWhole">This host was the epoch's SPM and knows the outcome of all its commits, so it cannot have missed one.</param>
public sealed record KnownGroup(VolumeGroup Group, bool IsWhole)
{
    /// <summary>Whether <paramref name="found"/> must still contain every extent of <see cref="Group"/>.</summary>
    /// <remarks>
    /// A foreign text keeps the epoch of the text that it is based on, and increments the seqno. A host that was not SPM may have missed a
    /// legitimate removal, so its text counts only if it directly precedes the foreign one.
    /// </remarks>
    public bool Judges(VolumeGroup found) =>
        Group.HasTripwire && Group.Epoch == found.Epoch && (IsWhole ? Group.Seqno < found.Seqno : Group.Seqno + 1 == found.Seqno);
}
