using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Live;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>LVs below a running guest.</summary>
sealed class VolumeGroupLayers(PoolDomain domain, VolumeActivator activator, ChainActivator chains) : ILiveVolumes
{
    public bool IsRestored => activator.HasRestored;

    public async Task<IReadOnlyList<VolumeInfo>> ReadAsync() => (await LunReader.ViewAsync(domain)).Volumes;

    public Guid? At(string path) => activator.FindBySocket(path)?.Volume;

    public Task<IReadOnlyList<Guid>> DisksAsync() => chains.DisksAsync();

    public async Task<DiskLayer> OpenAsync(Guid volume)
    {
        await activator.ActivateAsync($"{volume}", readOnly: false);
        return chains.Layer((await LunReader.ViewAsync(domain)).Find($"{volume}"));
    }

    public Task<ActivateVolumeReply> StandByAsync(string reference) => chains.ActivateAsync(reference, readOnly: true, incoming: true);

    public Task TurnAsync(Guid volume, LayerUse use) => chains.TurnAsync(volume, use);

    public Task CloseAsync(Guid volume, Guid? formerChild = null) => chains.CloseAsync(volume, formerChild);

    public async Task<bool> IsOpenAsync(Guid volume) => activator.Find(volume) is { Export.IsClosed: false } there && (await there.Served.UsersAsync(TimeSpan.Zero)).Count > 0;
}
