namespace OvirtSpm.Api.Http;

/// <summary>Disk uploads to and downloads from the SPM over HTTP.</summary>
/// <exception cref="Refusal">The request was rejected or has failed.</exception>
interface IDiskTransfers
{
    /// <summary>Returns when the upload is ready to accept data.</summary>
    Task<TransferReply> BeginUploadAsync(UploadRequest request);

    /// <summary>Returns when the download is ready to be read.</summary>
    /// <param name="request">R24: the id of this request; null for none.</param>
    /// <param name="since">An earlier state of the same disk that the client already has; null for a full download.</param>
    Task<TransferReply> BeginDownloadAsync(string reference, string? request, string? since = null);

    /// <summary>Returns when the volume is locked and readable, or is found not to exist.</summary>
    /// <param name="mover">The name of the caller's grant if it has the role mover; otherwise null.</param>
    Task<DepartureReply> BeginDepartureAsync(DepartureRequest request, string? mover = null);

    /// <summary>Refuses a mover any task but the departures that it began.</summary>
    void RequireOwn(string task, string mover);

    TransferReply Get(string transfer);

    Upload Upload(string transfer);

    Download Download(string transfer);

    /// <summary>R55: answers the host that moves the data of an upload or a download.</summary>
    Task<DelegationReply> DelegateAsync(string transfer, DelegationRequest request);

    Departure Departure(string transfer);

    /// <summary>
    /// Completes a transfer. An upload's volume becomes visible, and a download is closed. For a departure, the caller confirms that its
    /// copy is complete, and a move's source volume is removed before the call returns.
    /// </summary>
    Task<VolumeReply> FinishAsync(string transfer);
}
