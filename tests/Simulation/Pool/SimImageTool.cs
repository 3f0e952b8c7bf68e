using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Simulation.Pool;

/// <summary>C13: checks the extents through which an SPM reads a disk. The simulation does not change image contents.</summary>
internal sealed class SimImageTool(PoolWorld world) : IImageTool
{
    public Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop)
    {
        var (top, entry) = (chain[0], world.Book.Of(chain[0].Volume));
        if (entry.Blocks.Any(block => block.Value.Done > 0 && block.Key >= top.SizeBytes))
        {
            world.Fail($"C13, R34: {top.Volume} is read with {top.SizeBytes} bytes, but its guest has written beyond that");
        }

        world.Stats.Reads++;
        return Task.FromResult(top.SizeBytes);
    }

    public Task AcceptAsync(ImageLayer image, VolumeInfo? parent, Func<bool> mayWrite, CancellationToken stop) => CheckAsync([image]);

    public Task CheckAsync(IReadOnlyList<ImageLayer> layers) =>
        throw new NotSupportedException();

    public Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<long> RawGrowthAsync(ImageLayer upper, ImageLayer raw, long allocatedBytes, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<long> DataBytesAsync(ImageLayer image) =>
        throw new NotSupportedException();

    public Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task CommitAsync(
        IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress) =>
        throw new NotSupportedException();

    public Task CopyAsync(
        IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress,
        CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task SetBackingAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop) =>
        throw new NotSupportedException();
}
