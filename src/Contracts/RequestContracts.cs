namespace OvirtSpm.Contracts;

/// <summary>Asks the SPM whether a request under <c>/v1/disks</c> has already run, and reserves its id for that request.</summary>
/// <param name="Request">The request id.</param>
/// <param name="Digest">Identifies the request as its caller wrote it. An id that has another digest is refused.</param>
/// <param name="Volume">Reports that a request with several steps has finished, with this volume as its result.</param>
/// <param name="Refused">Reports that the request was refused, which frees its id for a corrected one.</param>
public sealed record RememberRequest(string Request, Guid Digest, Guid? Volume = null, bool? Refused = null) : IPoolRequest<RememberReply>;

/// <param name="Volume">The volume that the request has created, changed or deleted; null if the request has not taken effect.</param>
/// <param name="Result">That volume's current state; null if it does not exist.</param>
public sealed record RememberReply(string? Volume = null, VolumeReply? Result = null);
