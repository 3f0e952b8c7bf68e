namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// Port: imports and exports image contents. As in <see cref="IImageTool"/>, file names inside an image are never followed.
/// </summary>
/// <exception cref="Refusal">A tool is missing or failed, the content is not what was declared, or writing was no longer allowed.</exception>
interface IImageTransfer
{
    /// <summary>Computes the volume size needed for the source's contents.</summary>
    Task<long> MeasureAsync(ImageSource source, VolumeFormat target, CancellationToken stop);

    /// <summary>Writes the source's guest-visible contents as the image of a new volume.</summary>
    /// <param name="grow">Extends the target when the image outgrows its extents; null if it needs no more.</param>
    /// <param name="mayWrite">R13: checked before every write.</param>
    Task ImportAsync(ImageSource source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop);

    /// <summary>Opens a new volume for writing at guest offsets. Nothing is written before the first request.</summary>
    /// <param name="grow">As for <see cref="ImportAsync"/>.</param>
    Task<IRawDisk> OpenAsync(ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, CancellationToken stop);

    /// <summary>Opens a chain for reading at guest offsets.</summary>
    Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain, CancellationToken stop);

    /// <summary>Writes the chain's guest-visible contents to a new sparse file.</summary>
    /// <param name="path">Must not exist yet. After a failure, the caller must remove the partial file.</param>
    Task ExportAsync(IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);
}

/// <returns>All segments of the volume, once it has at least these bytes.</returns>
/// <exception cref="Refusal">The volume cannot be extended.</exception>
delegate Task<IReadOnlyList<SegmentReply>> GrowLayer(long bytes);
