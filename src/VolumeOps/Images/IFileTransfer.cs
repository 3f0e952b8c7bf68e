namespace OvirtSpm.VolumeOps.Images;

/// <summary>Imports disks into a pool and exports them, either through a node or directly on the storage.</summary>
/// <exception cref="Refusal">The transfer failed; the message gives the cause and a remedy.</exception>
interface IFileTransfer : IAsyncDisposable
{
    /// <summary>Creates a volume from an image file. The volume is unusable until it is complete, and is removed on cancellation.</summary>
    Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop);

    /// <summary>Writes the guest-visible contents of a volume, including its backing chain, to a new file.</summary>
    /// <param name="path">An absolute path. After a failure, the caller must remove the partial file.</param>
    Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);

    /// <summary>Writes the changes since an earlier state of the disk to a new qcow2 overlay for a copy of that state.</summary>
    /// <inheritdoc cref="ExportAsync"/>
    Task ExportSinceAsync(string reference, string since, string path, IProgress<double> progress, CancellationToken stop) => throw ImageExport.WholeOnly;
}
