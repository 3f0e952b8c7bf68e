namespace OvirtSpm.Node.Kinds;

/// <summary>What <c>spm domain adopt --json</c> prints.</summary>
/// <param name="Adopted">An ovirt-spm node may become the domain's SPM.</param>
/// <param name="Written">This command performed the adoption.</param>
/// <param name="OffsetBytes">The planned offset of the <c>spm</c> volume on the LUN; null if there is nothing to do.</param>
/// <param name="Tags">The tags that would be added to the volume group, in addition to the epoch tag.</param>
/// <param name="InTheWay">The held host ids and leases that prevent the adoption.</param>
/// <param name="Files">For a file domain: the files that would be added to its directory.</param>
sealed record AdoptionReply(
    string Domain, bool Adopted, bool Written, ulong? Epoch = null, uint? Seqno = null, long? OffsetBytes = null, IReadOnlyList<string>? Tags = null,
    IReadOnlyList<string>? Notes = null, IReadOnlyList<string>? InTheWay = null, IReadOnlyList<string>? Files = null)
{
    public bool Changed => Written;
}
