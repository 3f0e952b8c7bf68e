using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Records;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Gives live operations and attachments access to the logical volumes of this host's guests.</summary>
sealed class VolumeGroupLayers(PoolDomain domain, VolumeActivator activator, ChainActivator chains, Func<string, long, Task> extend)
    : ILiveVolumes
{
    public bool IsRestored => activator.Restorer.HasRestored;

    public bool IsPostponed(Guid volume) => activator.Restorer.Postponed.Contains(volume);

    public bool AreFiles => false;

    public required IGuestVolumes GuestVolumes { get; init; }

    public Task HoldWritesAsync(Guid volume) => activator.Modes.StandByAsync(volume, holdsReads: false);

    public async Task<IReadOnlyList<VolumeInfo>> ReadAsync() => (await LunReader.ViewAsync(domain)).Volumes;

    public IReadOnlyList<string>? Devices => domain.Devices.Working;

    public async Task<PoolSpace> SpaceAsync() => SpaceRules.Of((await domain.ReadMetadataAsync()).Group ?? domain.Latest, domain.Devices);

    public IImageFile OpenImage(Guid volume) => new VolumeImage(
        (activator.Find(volume) ?? throw Refusal.Conflict($"volume {volume} is no longer active on this host.")).Export.Table);

    public Guid? At(string path) => activator.FindBySocket(path)?.Volume;

    public Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume) => activator.Modes.OtherUsersAsync(volume);

    public DiskClaims Claims { get; init; } = DiskClaims.WithoutFencing;

    public Task<IReadOnlyList<Guid>> DisksAsync() => chains.DisksAsync();

    public async Task<DiskLayer> OpenAsync(Guid volume, DataRoute route = DataRoute.Default)
    {
        var found = (await LunReader.ViewAsync(domain, $"{volume}")).Find($"{volume}");
        var isOnMap = route == DataRoute.Default && activator.Find(found.Parent) is { Export.OutlivesNode: true };
        await activator.ActivateAsync($"{volume}", readOnly: false, route: isOnMap ? DataRoute.Managed : route);
        return chains.Layer(found);
    }

    public DiskLayer Present(VolumeInfo volume) => activator.Find(volume.Uuid) is { } active
        ? PresentNext(volume) with { Path = active.Served.SocketPath, IsDevice = active.Export.OutlivesNode } : PresentNext(volume);

    public DiskLayer PresentNext(VolumeInfo volume)
    {
        var isMapped = activator.Exporter.Mapped is { MapsNew: true } && volume.Slot?.IsFlat() != true;
        var path = isMapped ? "" : activator.Exporter.SocketOf(volume.Uuid);
        return new(volume.Uuid, path, isMapped, volume.Slot?.Format == VolumeFormat.Raw, ReadOnly: false)
            { CapacityBytes = volume.Slot?.CapacityBytes ?? 0 };
    }

    public Task<ActivateVolumeReply> AttachAsync(Guid volume, bool readOnly, bool incoming, DataRoute route) =>
        (readOnly || incoming ? DiskClaims.WithoutFencing : Claims).RunAsync(() =>
            chains.ActivateAsync($"{volume}", readOnly || incoming, incoming: incoming, route: route));

    public Task<ActivateVolumeReply> StandByAsync(string reference) => chains.ActivateAsync(reference, readOnly: true, incoming: true);

    public Task ExtendAsync(Guid volume, long bytes) => extend($"{volume}", bytes);

    public IReadOnlyList<int> AbsentUsersOf(Guid volume) => activator.Find(volume)?.Served.AbsentUsers ?? [];

    public void NoteClosed(Guid volume, int process) => activator.Find(volume)?.Served.ForgetAbsent(process);

    public void Reserve(Guid volume, Guid top)
    {
        if (activator.Find(top) is { } disk)
        {
            activator.Find(volume)?.Served.ReserveForUsersOf(disk.Served);
        }
    }

    public Task SetUseAsync(Guid volume, LayerUse use) => chains.SetAccessAsync(volume, use);

    public Task CloseAsync(Guid volume, Guid? formerChild = null) => chains.CloseAsync(volume, formerChild);

    public async Task<bool> IsOpenAsync(Guid volume) => IsPostponed(volume)
        || activator.Find(volume) is { Export.IsClosed: false } there && (await there.Served.UsersAsync(TimeSpan.Zero)).Count > 0;

    public bool IsFenced(HostRecord host) => FencedBoot.Covers(domain.Latest.Tags, host);

    /// <remarks>
    /// The version includes the slot's generation, because an offline merge changes the contents without renewing the write stamp.
    /// </remarks>
    public async Task<string?> ContentVersionAsync(VolumeInfo volume)
    {
        var group = (await LunReader.ViewAsync(domain, volume.Name)).Group;
        var lv = group.Find(volume.Name) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted in the meantime.");
        return volume.Slot!.Format == VolumeFormat.Cow && await Qcow2Map.IsBlankAsync(new VolumeImage(domain.Devices.Table(group, lv)))
            ? null : $"{volume.Slot.Generation}/{await WriteStamp.ReadAsync(domain, volume.Tags.Slot!.Value)}";
    }

    public async Task<int?> LastWriterAsync(VolumeInfo volume) =>
        await WriteStamp.LastWriterAsync(domain, await LunReader.ViewAsync(domain, volume.Name), volume);
}
