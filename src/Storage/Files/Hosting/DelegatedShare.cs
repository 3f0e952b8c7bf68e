using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>R55: this host's access to the files of a transfer.</summary>
/// <remarks>
/// A new volume needs no map entry. Its staging file is published only after this host has completed it, and a late write to a file
/// that was rolled back reaches no other volume.
/// </remarks>
sealed class DelegatedShare(FileDomain domain, Func<IExtentSpace, IVolumeImager> imager) : IDelegatedStorage
{
    public Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain) =>
        imager(SpaceOf(chain)).Transfer.OpenAsync([.. chain.Select(Located)], CancellationToken.None);

    public Task<IRawDisk> PeekAsync(IReadOnlyList<VolumeInfo> chain) =>
        OpenAsync([.. chain.Select(volume => FileWork.LayerOf(volume) with { Path = $"images/{volume.Slot!.Image}/{volume.Name}" })]);

    public async Task<HeldVolume> HoldAsync(ImageLayer target, Func<long, Task> grow, Func<bool> mayWrite)
    {
        var space = SpaceOf([target]);
        var open = space.OpenNew(target.Volume, PathOf(target), target.SizeBytes);
        try
        {
            var disk = await imager(space).Transfer.OpenAsync(Located(target), null, mayWrite, CancellationToken.None);
            return new HeldVolume(disk, () =>
            {
                open.Dispose();
                return ValueTask.CompletedTask;
            });
        }
        catch
        {
            open.Dispose();
            throw;
        }
    }

    FileSpace SpaceOf(IReadOnlyList<ImageLayer> layers) =>
        new(domain.Share, domain.SectorSize, name => PathOf(layers.First(layer => layer.Volume == name)));

    static ImageLayer Located(ImageLayer layer) => layer with { Segments = [FileSpace.Whole(layer.Volume, layer.SizeBytes)] };

    static string PathOf(ImageLayer layer) =>
        layer.Path is { } path && Path.GetFileName(path) == layer.Volume && !path.Split('/').Contains("..")
            ? path : throw Refusal.Conflict($"the SPM has named no file of this domain for volume {layer.Volume}.");
}
