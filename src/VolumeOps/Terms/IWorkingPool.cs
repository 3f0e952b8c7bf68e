namespace OvirtSpm.VolumeOps.Terms;

/// <summary>A pool with the work that takes as long as the contents of disks do.</summary>
interface IWorkingPool : IStoragePool
{
    /// <summary>R24: what became of a request that this pool was asked before, as far as that is kept.</summary>
    TaskReply? Recall(RequestId id);

    Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop);

    Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);

    Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop);

    Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop);

    /// <exception cref="Refusal">Another domain is meant, or the fence is closed.</exception>
    bool Has(DepartureRequest request);

    /// <summary>Keeps a volume for another domain until that one has it; then it is removed here.</summary>
    /// <returns>As it was.</returns>
    Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop);

    /// <inheritdoc cref="ReplicaRequest"/>
    Task<VolumeReply> ReplicateVolumeAsync(IMoveSource source, string volume, IProgress<double> progress, CancellationToken stop) =>
        throw Refusal.Unsupported("local storage cannot link to a template of another domain. Copy it with 'spm volume create --from'.");

    /// <summary>Takes a volume of another domain in.</summary>
    Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop);
}
