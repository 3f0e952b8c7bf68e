using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: work on the content of images that no guest uses. Chains are given from the leaf to the base.</summary>
/// <remarks>
/// The tools behind it see the layers named here and nothing else: names of backing and data files inside an image are never followed.
/// Every write asks first (R13). What a call has issued has returned when the call ends, however it ends.
/// </remarks>
/// <exception cref="Refusal">A tool is missing or failed, the content is not what was declared, or writing was no longer allowed.</exception>
interface IImageTool
{
    /// <summary>Refuses layers whose headers name other files, or cannot be believed. Every other call does so, too; this one is for what must be
    /// known before the first step of an operation.</summary>
    Task CheckAsync(IReadOnlyList<ImageLayer> layers);

    /// <summary>How many bytes a volume needs to hold what the chain reads as.</summary>
    Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop);

    /// <summary>Where the last used cluster of a cow volume ends.</summary>
    /// <remarks>The space after it is released, so the whole image is checked: <see cref="Qcow2End"/> is not enough.</remarks>
    Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop);

    /// <summary>Where the lower of two layers ends at most when it has taken in what the upper one holds.</summary>
    /// <param name="capacityBytes">The disk it will have.</param>
    Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop);

    /// <inheritdoc cref="Qcow2Union.DataBytesAsync"/>
    Task<long> DataBytesAsync(ImageLayer image);

    /// <summary>Writes what the first layer holds into the second one. Done again after an interruption it ends the same.</summary>
    Task CommitAsync(IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop);

    /// <summary>Copies what the first layer reads from the second into the first. No header changes.</summary>
    Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress);

    /// <summary>Writes what the chain reads as into an empty image.</summary>
    /// <param name="grow">As for <see cref="IImageTransfer"/>.</param>
    Task CopyAsync(IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop);

    /// <summary>Makes a cow image's disk at least so large. Bitmaps of changed blocks that no program can use any more are removed.</summary>
    /// <returns>The size it has then.</returns>
    Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop);

    /// <summary>Writes another name of its parent into a cow image; null for none. The content is not touched.</summary>
    Task NameParentAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop);
}
