namespace OvirtSpm.Node.Kinds;

/// <summary>What <c>spm domain adopt --json</c> prints.</summary>
/// <param name="Adopted">It may be led by nodes of ours.</param>
/// <param name="Written">This command made it so.</param>
/// <param name="OffsetBytes">Where the volume <c>spm</c> would lie on the LUN; null when nothing is to be done.</param>
/// <param name="Tags">Tags that the volume group would get, beside the epoch's.</param>
/// <param name="InTheWay">Host ids and leases that are held: while they are, the domain cannot be adopted.</param>
/// <param name="Files">Of a domain on files: what would be added below its directory.</param>
sealed record AdoptionReply(
    string Domain, bool Adopted, bool Written, ulong? Epoch = null, uint? Seqno = null, long? OffsetBytes = null, IReadOnlyList<string>? Tags = null,
    IReadOnlyList<string>? Notes = null, IReadOnlyList<string>? InTheWay = null, IReadOnlyList<string>? Files = null);
