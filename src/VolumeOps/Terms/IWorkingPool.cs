namespace OvirtSpm.VolumeOps.Terms;

/// <summary>A pool that also supports the long-running operations that transfer disk contents.</summary>
interface IWorkingPool : IStoragePool
{
    /// <summary>R24: returns the state of an earlier request, or null if it is not recorded.</summary>
    TaskReply? Recall(RequestId id);

    Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop);

    Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);

    Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop);

    Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop);

    /// <exception cref="Refusal">The request names another domain, or the fence is closed.</exception>
    bool Has(DepartureRequest request);

    /// <summary>Checks that a mover's grant covers the volume.</summary>
    /// <returns>The request with the volume's UUID, because a name could pass to another volume.</returns>
    Task<DepartureRequest> AuthorizeAsync(string mover, DepartureRequest request) =>
        throw new Refusal(RefusalCode.Denied, $"'{mover}' has no access to the volumes of this domain.");

    /// <summary>Serves a volume to another domain until the copy is confirmed, and then removes it, unless the request keeps it.</summary>
    /// <returns>The volume as it was before the removal.</returns>
    Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop);

    /// <inheritdoc cref="ReplicaRequest"/>
    Task<VolumeReply> ReplicateVolumeAsync(IMoveSource source, string volume, IProgress<double> progress, CancellationToken stop) =>
        throw Refusal.Unsupported("local storage cannot link to a template of another domain. Copy it with 'spm volume create --from'.");

    /// <summary>Moves a volume from another domain into this one.</summary>
    Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop);
}
