using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Records;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Gives live operations access to the layers of a disk in a file domain.</summary>
sealed class FileLayers(FileDomain domain, FileActivator activator, FileHost host) : ILiveVolumes
{
    public bool IsRestored => true;

    public bool AreFiles => true;

    public IGuestVolumes GuestVolumes { get; } = new FileGuestVolumes(domain);

    public Task HoldWritesAsync(Guid volume) => throw new InvalidOperationException("writes to files cannot be held");

    public async Task<IReadOnlyList<VolumeInfo>> ReadAsync() => (await domain.Storage.RecentAsync()).All;

    public async Task<VolumeInfo> MeasureAsync(VolumeInfo volume)
    {
        var file = await domain.Share.StatAsync(FileVolume.PathIn($"{volume.Tags.Image}", volume.Name));
        return volume with { AllocatedBytes = file?.AllocatedBytes ?? volume.AllocatedBytes };
    }

    public async Task<PoolSpace> SpaceAsync() => FileSpaceRules.Of(
        await domain.Share.SpaceAsync(), (await FileStorage.SettingsAsync(domain.Share))?.Space ?? SpaceTags.Parse([]), promisedBytes: 0);

    public IImageFile OpenImage(Guid volume) => ImageOf(OpenFile(volume));

    public async Task<long> RawGrowthAsync(VolumeInfo overlay, VolumeInfo raw, bool mayPunch, CancellationToken stop)
    {
        using var upper = OpenImage(overlay.Uuid);
        var file = OpenFile(raw.Uuid);
        using var lower = ImageOf(file);
        var runs = DiskRuns.Around(await file.DataAsync(), lower.SizeBytes);
        return await RawGrowth.MeasureAsync(upper, lower, runs, raw.AllocatedBytes, mayPunch && domain.Share.CanPunchHoles, stop);
    }

    public Guid? At(string path) => activator.FindByPath(path)?.Volume;

    public Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume) => activator.OtherUsersAsync(volume);

    public Task<IReadOnlyList<int>> HoldersAsync(Guid volume) => activator.HoldersAsync(volume);

    public Task<IReadOnlyList<Guid>> DisksAsync() => Task.FromResult<IReadOnlyList<Guid>>([.. activator.Active.Where(there => !there.IsBelow).Select(there => there.Volume)]);

    public DiskLayer Present(VolumeInfo volume) => new(
        volume.Uuid, activator.Find(volume.Uuid) is { } there ? activator.PathOf(there.File) : "", IsDevice: false,
        volume.Slot?.Format == VolumeFormat.Raw, ReadOnly: false)
    { IsFile = true, CapacityBytes = volume.Slot?.CapacityBytes ?? 0 };

    public Task<ActivateVolumeReply> AttachAsync(Guid volume, bool readOnly, bool incoming, DataRoute route) =>
        incoming ? StandByAsync($"{volume}") : host.ActivateAsync($"{volume}", readOnly, exclusive: false);

    public async Task<DiskLayer> OpenAsync(Guid volume, DataRoute route = DataRoute.Default)
    {
        await activator.OpenAsync(volume);
        return host.Layer(activator.Find(volume)!, readOnly: false);
    }

    /// <remarks>F2: QEMU's locks keep the migration's source and destination from writing at the same time.</remarks>
    public async Task<ActivateVolumeReply> StandByAsync(string reference) => host.Describe(await activator.ActivateAsync(reference, readOnly: true, exclusive: false), readOnly: false);

    public Task SetUseAsync(Guid volume, LayerUse use) => activator.SetUseAsync(volume, use);

    public Task CloseAsync(Guid volume, Guid? formerChild = null) => activator.CloseAsync(volume, formerChild);

    public Task<bool> IsOpenAsync(Guid volume) => Task.FromResult(activator.Find(volume) is { } there && domain.Storage.IsOpen(there.File));

    /// <remarks>Opening the file makes an NFS client fetch its current modification time.</remarks>
    public async Task<string?> ContentVersionAsync(VolumeInfo volume)
    {
        var path = $"{domain.Path}/images/{volume.Slot!.Image}/{volume.Name}";
        using var image = ImageFile.Open(path);
        return volume.Slot.Format == VolumeFormat.Cow && await Qcow2Map.IsBlankAsync(image) ? null : $"{File.GetLastWriteTimeUtc(path):O}";
    }

    static VolumeImage ImageOf(IOpenFile file) => new(new SegmentTable([new VolumeSegment(file.Data, 0, file.Data.SizeBytes)], 0, 0), file);

    IOpenFile OpenFile(Guid volume)
    {
        var active = activator.Find(volume) ?? throw Refusal.Conflict($"volume {volume} is no longer active on this host.");
        return domain.Share.OpenFile(active.File.Path, readOnly: true, domain.SectorSize, 0);
    }
}
