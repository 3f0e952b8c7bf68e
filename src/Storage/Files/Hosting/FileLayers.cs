using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Files below a running guest.</summary>
sealed class FileLayers(FileDomain domain, FileActivator activator, FileHost host) : ILiveVolumes
{
    public bool IsRestored => true;

    public async Task<IReadOnlyList<VolumeInfo>> ReadAsync() => (await domain.Storage.VolumesAsync()).All;

    public Guid? At(string path) => activator.FindByPath(path)?.Volume;

    public Task<IReadOnlyList<Guid>> DisksAsync() => Task.FromResult<IReadOnlyList<Guid>>([.. activator.Active.Where(there => !there.IsBelow).Select(there => there.Volume)]);

    public async Task<DiskLayer> OpenAsync(Guid volume)
    {
        await activator.OpenAsync(volume);
        return host.Layer(activator.Find(volume)!, readOnly: false);
    }

    /// <remarks>F2: QEMU's locks let only one of the two write.</remarks>
    public async Task<ActivateVolumeReply> StandByAsync(string reference) => host.Describe(await activator.ActivateAsync(reference, readOnly: true, exclusive: false), readOnly: false);

    public Task TurnAsync(Guid volume, LayerUse use) => activator.TurnAsync(volume, use);

    public Task CloseAsync(Guid volume, Guid? formerChild = null) => activator.CloseAsync(volume, formerChild);

    public Task<bool> IsOpenAsync(Guid volume) => Task.FromResult(activator.Find(volume) is { } there && domain.Storage.IsOpen(there.File));
}
