using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: operations on the contents of images that no guest is using. Chains are ordered from the leaf to the base.</summary>
/// <remarks>
/// The tools can access only the layers that are passed in: backing and data file names inside an image are never followed. The fence is
/// checked before every write (R13). When a call returns or throws, all of its I/O has completed.
/// </remarks>
/// <exception cref="Refusal">A tool is missing or failed, the content is not what was declared, or writing was no longer allowed.</exception>
interface IImageTool
{
    /// <summary>
    /// Rejects layers whose headers are invalid or reference other files. The other methods do this too; call this one to fail before the
    /// first step of an operation.
    /// </summary>
    Task CheckAsync(IReadOnlyList<ImageLayer> layers);

    /// <summary>
    /// Validates a volume that has arrived from another domain, where a guest or an operator may have written any header. A path of that
    /// domain's hosts, or a missing name, is replaced with the parent's UUID.
    /// </summary>
    /// <param name="parent">The parent in the pool's record; null if the volume has none.</param>
    Task AcceptAsync(ImageLayer image, VolumeInfo? parent, Func<bool> mayWrite, CancellationToken stop);

    /// <summary>Computes the volume size needed for a flattened copy of the chain.</summary>
    Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop);

    /// <summary>Where the last used cluster of a cow volume ends.</summary>
    /// <remarks>
    /// Callers free the space beyond this offset, so the whole image is checked instead of relying on <see cref="Qcow2End"/>.
    /// </remarks>
    Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop);

    /// <summary>Computes an upper bound for the end offset of the lower layer after the upper one is merged into it.</summary>
    /// <param name="capacityBytes">The lower layer's virtual size after the merge.</param>
    Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop);

    /// <inheritdoc cref="Qcow2Union.DataBytesAsync"/>
    Task<long> DataBytesAsync(ImageLayer image);

    /// <summary>Computes how much a raw file's allocation grows when the upper layer is merged into it.</summary>
    Task<long> RawGrowthAsync(ImageLayer upper, ImageLayer raw, long allocatedBytes, CancellationToken stop);

    /// <summary>Commits the data of the first layer into the second. Safe to repeat after an interruption.</summary>
    Task CommitAsync(IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop);

    /// <summary>Copies what the first layer reads from the second into the first. No header changes.</summary>
    Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress);

    /// <summary>Writes the chain's guest-visible contents as the image of a new volume.</summary>
    /// <param name="grow">Extends the target when the image outgrows its extents; null if it needs no more.</param>
    Task CopyAsync(IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop);

    /// <summary>
    /// Grows a qcow2 image's virtual size to at least this capacity, and removes dirty bitmaps that have become unusable.
    /// </summary>
    /// <returns>The resulting virtual size.</returns>
    Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop);

    /// <summary>Sets the backing file name of a qcow2 image, or clears it if the parent is null. The data is not changed.</summary>
    Task SetBackingAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop);
}
