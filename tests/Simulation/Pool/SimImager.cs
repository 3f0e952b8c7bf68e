using OvirtSpm.Contracts;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Writes one stamped sector into each new segment where the product would run qemu-img or write zeros.</summary>
internal sealed class SimImager(PoolWorld world, PoolHost host, SimLun lun, IImageTransfer transfer) : IVolumeImager
{
    public IImageTool Content { get; } = new SimImageTool(world);

    public IImageTransfer Transfer => transfer;

    public Task CreateCowAsync(string volume, IReadOnlyList<SegmentReply> segments, long virtualSizeBytes, Func<bool> mayWrite, ParentName? parent = null) =>
        FillAsync(segments, mayWrite);

    public Task ZeroAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null) => FillAsync(segments, mayWrite);

    public async Task<IReadOnlyList<string>> DiscardAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null)
    {
        if (mayWrite() && segments.FirstOrDefault(segment => !GhostCheck.IsInMap(world, host, segment.PvOffsetBytes)) is { } unlisted)
        {
            world.Fail($"C3, R13: host {host.Id} discards at byte {unlisted.PvOffsetBytes} without an entry in its activation map");
        }

        // Whatever a device makes of the contents, to the extents' owner it is a write (C3).
        await FillAsync(segments, mayWrite);
        return [];
    }

    private async Task FillAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite)
    {
        foreach (var segment in segments)
        {
            if (!mayWrite())
            {
                throw Refusal.NotLeader("this host is not SPM any more");
            }

            var owner = world.Metadata.OwnerOf(segment.PvOffsetBytes) ?? Guid.Empty.ToString();
            await lun.Data.WriteAsync(segment.PvOffsetBytes, Stamp.Format(owner, -1, 0, lun.SectorSize));
        }
    }
}
