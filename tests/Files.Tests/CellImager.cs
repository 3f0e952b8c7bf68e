using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Files.Tests;

/// <summary>Images of one block: the parent's name, the size, and a few cells of which each is written or not. So a crash can be tried at each of hundreds of steps.</summary>
sealed class CellImager(IExtentSpace space) : IVolumeImager, IImageTool
{
    public const int Cells = 64, Count = 8;
    const int Size = 16, Block = 4096;

    public IImageTool Content => this;

    public Task CreateCowAsync(string volume, IReadOnlyList<SegmentReply> segments, long virtualSizeBytes, Func<bool> mayWrite, ParentName? parent = null) =>
        ChangeAsync(volume, segments, mayWrite, block =>
        {
            (parent is null ? Guid.Empty : Guid.Parse(parent.Volume)).TryWriteBytes(block);
            BitConverter.TryWriteBytes(block[Size..], virtualSizeBytes);
        });

    public Task ZeroAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null) => throw new NotSupportedException("a file is wiped where data are");

    public Task<IReadOnlyList<string>> DiscardAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null) => throw new NotSupportedException("a file gives its space back when it is removed");

    public Task AcceptAsync(ImageLayer image, VolumeInfo? parent, Func<bool> mayWrite, CancellationToken stop) => CheckAsync([image]);

    public Task CheckAsync(IReadOnlyList<ImageLayer> layers) => Task.CompletedTask;

    public Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop) => Task.FromResult((long)Block);

    public Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop) => Task.FromResult((long)Block);

    public Task<long> RawGrowthAsync(ImageLayer upper, ImageLayer raw, long allocatedBytes, CancellationToken stop) =>
        Task.FromResult((long)Block);

    public Task<long> DataBytesAsync(ImageLayer image) => Task.FromResult((long)Block);

    public Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop) => Task.FromResult((long)Block);

    public async Task CommitAsync(IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        var top = await BlockAsync(chain[0]);
        for (var cell = Cells; cell < Cells + Count; cell++)
        {
            if (top[cell] > 0)
            {
                await ChangeAsync(chain[1].Volume, chain[1].Segments, mayWrite, block => block[cell] = top[cell]);
            }
        }
    }

    public Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress) =>
        CopyAsync(chain, chain[0], grow, mayWrite, progress, CancellationToken.None);

    public async Task CopyAsync(IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        var cells = new byte[Count];
        foreach (var layer in chain)
        {
            var block = await BlockAsync(layer);
            cells = [.. cells.Select((cell, index) => cell > 0 ? cell : block[Cells + index])];
        }
        if (target is { Format: VolumeFormat.Cow, IsBlank: true })
        {
            await CreateCowAsync(target.Volume, target.Segments, target.CapacityBytes, mayWrite);
        }
        await ChangeAsync(target.Volume, target.Segments, mayWrite, block => cells.CopyTo(block[Cells..]));
    }

    public async Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop)
    {
        await ChangeAsync(image.Volume, image.Segments, mayWrite, block => BitConverter.TryWriteBytes(block[Size..], capacityBytes));
        return capacityBytes;
    }

    public Task SetBackingAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop) =>
        ChangeAsync(image.Volume, image.Segments, mayWrite, block => (parent is null ? Guid.Empty : Guid.Parse(parent.Volume)).TryWriteBytes(block));

    async Task ChangeAsync(string volume, IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Change change)
    {
        using var open = space.Open(volume);
        var at = space.Segment(volume, segments[0]);
        var block = new byte[Block];
        await at.Device.ReadAsync(at.DeviceOffsetBytes, block);
        change(block);
        if (!mayWrite())
        {
            throw Refusal.NotLeader("not the SPM any more");
        }
        await at.Device.WriteAsync(at.DeviceOffsetBytes, block);
    }

    async Task<byte[]> BlockAsync(ImageLayer layer)
    {
        using var open = space.Open(layer.Volume);
        var at = space.Segment(layer.Volume, layer.Segments[0]);
        var block = new byte[Block];
        await at.Device.ReadAsync(at.DeviceOffsetBytes, block);
        return block;
    }

    delegate void Change(Span<byte> block);
}
