using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps;

/// <summary>The backing file name and format to record in a qcow2 header.</summary>
/// <param name="UsesSubclusters">A first write to the overlay copies 2 KiB from the parent instead of a whole cluster.</param>
sealed record ParentName(string Volume, VolumeFormat Format, bool UsesSubclusters = false);

/// <summary>Port: initializes, zeroes and discards the extents of volumes.</summary>
interface IVolumeImager
{
    /// <summary>Creates an empty qcow2 image in these extents, using qemu-img.</summary>
    /// <param name="mayWrite">R13: checked before every write.</param>
    /// <param name="parent">The backing file to record in the header. It is not opened.</param>
    /// <exception cref="Refusal">qemu-img is missing or failed, or writing was no longer allowed.</exception>
    Task CreateCowAsync(
        string volume, IReadOnlyList<SegmentReply> segments, long virtualSizeBytes, Func<bool> mayWrite, ParentName? parent = null);

    /// <summary>The tools that operate on the contents of existing images.</summary>
    IImageTool Content => throw Refusal.Unavailable("this program has no tools for processing image content.");

    /// <summary>The tools that import and export image contents.</summary>
    IImageTransfer Transfer => throw Refusal.Unavailable("this program has no tools for images outside the pool.");

    /// <summary>Zeroes the extents, in steps of at most 32 MiB (R13).</summary>
    /// <param name="done">Receives the byte count of each step.</param>
    Task ZeroAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null);

    /// <summary>Discards the extents, in steps of at most 32 MiB (R13).</summary>
    /// <param name="done">Receives the byte count of each step.</param>
    /// <returns>The names of the devices that do not support discards.</returns>
    Task<IReadOnlyList<string>> DiscardAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null);

    /// <returns>The sizes in a cow image; null if the header cannot be read.</returns>
    Task<Qcow2Sizes?> SizesAsync(ImageLayer image) => Task.FromResult<Qcow2Sizes?>(null);

    /// <returns>The names of the internal snapshots in a cow image.</returns>
    Task<IReadOnlyList<string>> InternalSnapshotsAsync(ImageLayer image) => Task.FromResult<IReadOnlyList<string>>([]);
}
