using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Tests.Doubles;

/// <summary>Images of one block: the parent's name, the size, and sixteen cells of which each is written or not. Every step is a write of its own.</summary>
sealed class CellImages(ILun lun) : IImageTool
{
    const int Cells = 64, Count = 16, Size = 16;

    public async Task WriteAsync(ImageLayer image, int cell, byte value) => await ChangeAsync(image.Segments, block => block[Cells + cell] = value);

    /// <summary>What a chain reads as, by its slots; the headers must name the same.</summary>
    public async Task<byte[]> ReadAsync(IReadOnlyList<ImageLayer> chain)
    {
        var cells = new byte[Count];
        foreach (var (layer, below) in chain.Zip(chain.Skip(1).Select(layer => Guid.Parse(layer.Volume)).Append(Guid.Empty)))
        {
            var block = await BlockAsync(layer.Segments);
            Assert.Equal(below, new Guid(block.AsSpan(0, 16)));
            for (var cell = 0; cell < Count; cell++)
            {
                cells[cell] = cells[cell] == 0 ? block[Cells + cell] : cells[cell];
            }
        }
        return cells;
    }

    public async Task<long> SizeAsync(ImageLayer image) => BitConverter.ToInt64(await BlockAsync(image.Segments), Size);

    public Task NameAsync(IReadOnlyList<SegmentReply> segments, Guid parent) => ChangeAsync(segments, block => parent.TryWriteBytes(block));

    /// <summary>What is wrong with the headers of volumes, by their names.</summary>
    public Dictionary<string, string> Faults { get; } = [];

    public Task AcceptAsync(ImageLayer image, VolumeInfo? parent, Func<bool> mayWrite, CancellationToken stop) => CheckAsync([image]);

    public Task CheckAsync(IReadOnlyList<ImageLayer> layers) => layers.FirstOrDefault(layer => Faults.ContainsKey(layer.Volume)) is { } bad
        ? throw Refusal.Conflict(Faults[bad.Volume])
        : Task.CompletedTask;

    public Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop) => Task.FromResult(200L << 20);

    public Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop) => Task.FromResult(4096L);

    /// <summary>More than the lower one has: room has to be made.</summary>
    public Task<long> RawGrowthAsync(ImageLayer upper, ImageLayer raw, long allocatedBytes, CancellationToken stop) =>
        Task.FromResult(100L << 20);

    public Task<long> DataBytesAsync(ImageLayer image) => Task.FromResult(100L << 20);

    public Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop) => Task.FromResult(200L << 20);

    /// <summary>What the tool says to a step, by its name, instead of ending it.</summary>
    public Func<string, Refusal?> Refuse { get; set; } = _ => null;

    public async Task CommitAsync(IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        var top = await BlockAsync(chain[0].Segments);
        for (var cell = 0; cell < Count; cell++)
        {
            if (top[Cells + cell] is > 0 and var value)
            {
                await WriteAsync(chain[1], cell, value);
            }
            RefuseAt("commit"); // after the first of them
        }
        progress.Report(1);
    }

    public Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress) =>
        CopyAsync(chain, chain[0], grow, mayWrite, progress, CancellationToken.None);

    public async Task CopyAsync(IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        var cells = await ReadAsync(chain);
        if (target is { Format: VolumeFormat.Cow, IsBlank: true })
        {
            await lun.Data.WriteAsync(target.Segments[0].PvOffsetBytes, MarkingImager.Mark);
        }
        await ChangeAsync(target.Segments, block => cells.CopyTo(block[Cells..]));
    }

    public async Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop)
    {
        RefuseAt("resize");
        await ChangeAsync(image.Segments, block => BitConverter.TryWriteBytes(block[Size..], capacityBytes));
        return capacityBytes;
    }

    public Task SetBackingAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop)
    {
        RefuseAt("name");
        return NameAsync(image.Segments, parent is null ? Guid.Empty : Guid.Parse(parent.Volume));
    }

    void RefuseAt(string step)
    {
        if (Refuse(step) is { } refusal)
        {
            throw refusal;
        }
    }

    async Task ChangeAsync(IReadOnlyList<SegmentReply> segments, Change change)
    {
        var block = await BlockAsync(segments);
        change(block);
        await lun.Data.WriteAsync(segments[0].PvOffsetBytes, block);
    }

    async Task<byte[]> BlockAsync(IReadOnlyList<SegmentReply> segments)
    {
        var block = new byte[4096];
        await lun.Data.ReadAsync(segments[0].PvOffsetBytes, block);
        return block.AsSpan().SequenceEqual(MarkingImager.Mark) ? new byte[4096] : block;
    }

    delegate void Change(Span<byte> block);
}
