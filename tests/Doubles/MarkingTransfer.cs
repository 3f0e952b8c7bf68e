using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Tests.Doubles;

/// <summary>Gives each new qcow2 volume a header, as the real writer does, because its extents may have that of a deleted one.</summary>
sealed class MarkingTransfer(IVolumeImager imager, IImageTransfer inner) : IImageTransfer
{
    public async Task ImportAsync(
        ImageSource source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        await MarkAsync(target, mayWrite);
        await inner.ImportAsync(source, target, grow, mayWrite, progress, stop);
    }

    public async Task<IRawDisk> OpenAsync(ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, CancellationToken stop)
    {
        await MarkAsync(target, mayWrite);
        return await inner.OpenAsync(target, grow, mayWrite, stop);
    }

    public Task<long> MeasureAsync(ImageSource source, VolumeFormat target, CancellationToken stop) =>
        inner.MeasureAsync(source, target, stop);

    public Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain, CancellationToken stop) => inner.OpenAsync(chain, stop);

    public Task ExportAsync(
        IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        inner.ExportAsync(chain, path, format, progress, stop);

    Task MarkAsync(ImageLayer target, Func<bool> mayWrite) => target.Format == VolumeFormat.Cow
        ? imager.CreateCowAsync(target.Volume, target.Segments, target.CapacityBytes, mayWrite)
        : Task.CompletedTask;
}
