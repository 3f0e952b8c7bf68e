using OvirtSpm.Storage.Block.Spm.Images;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>R55: this host's access to the volumes of a transfer. Their extents always come from the metadata on the LUN.</summary>
sealed class DelegatedLun(PoolDomain domain, ActivationMaps maps, Func<ulong> generation, IVolumeImager imager) : IDelegatedStorage
{
    public async Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain)
    {
        var group = await ReadGroupAsync();
        List<ImageLayer> located = [.. chain.Select(layer => layer with { Segments = SegmentsOf(group, layer) })];
        return await imager.Transfer.OpenAsync(located, CancellationToken.None);
    }

    public async Task<IRawDisk> PeekAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var group = await ReadGroupAsync();
        return await imager.Transfer.OpenAsync([.. chain.Select(volume => VolumeGroupWork.LayerOf(group, volume))], CancellationToken.None);
    }

    public async Task<HeldVolume> HoldAsync(ImageLayer target, Func<long, Task> grow, Func<bool> mayWrite)
    {
        var group = await ReadGroupAsync();
        if (VolumeTags.Parse(Find(group, target).Tags, out _) is not { Initializing: true, Slot: { } slot })
        {
            throw Refusal.Conflict($"volume {target.Volume} is not being created.");
        }
        // The SPM may extend the volume on any device that it sees itself.
        if (domain.Devices.Missing().Any() || domain.Devices.Short().Any())
        {
            throw Refusal.Conflict("this host does not see all of the domain's devices at their full size.");
        }
        var disk = await imager.Transfer.OpenAsync(
            target with { Segments = SegmentsOf(group, target) }, GrowAsync, MayWrite, CancellationToken.None);
        var hold = await SlotHold.TryTakeAsync(maps, slot, generation)
            ?? throw Refusal.Conflict($"slot {slot} is in use on this host.");
        return new HeldVolume(disk, hold.DisposeAsync);

        // R40: the entry of a fenced boot no longer keeps the extents from being freed.
        bool MayWrite() => !maps.Fenced.IsCompleted && mayWrite();

        async Task<IReadOnlyList<SegmentReply>> GrowAsync(long bytes)
        {
            await grow(bytes);
            return SegmentsOf(await ReadGroupAsync(), target);
        }
    }

    async Task<VolumeGroup> ReadGroupAsync() =>
        (await domain.ReadMetadataAsync()).Group ?? throw Refusal.Unavailable("this host cannot read the domain's metadata. Try again.");

    static IReadOnlyList<SegmentReply> SegmentsOf(VolumeGroup group, ImageLayer layer) =>
        VolumeExtension.Segments(group, Find(group, layer));

    static LogicalVolume Find(VolumeGroup group, ImageLayer layer) =>
        group.Find(layer.Volume) ?? throw Refusal.NotFound($"volume {layer.Volume} was deleted in the meantime.");
}
