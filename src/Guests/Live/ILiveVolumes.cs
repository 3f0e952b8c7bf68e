using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Live;

/// <summary>Port: the volumes of a pool one by one, as work on a running guest needs them.</summary>
interface ILiveVolumes
{
    /// <summary>What a former life of this node had active is known again.</summary>
    bool IsRestored { get; }

    /// <summary>Guests open files, whose requests this node never sees.</summary>
    bool AreFiles { get; }

    /// <inheritdoc cref="LiveStep.Devices"/>
    IReadOnlyList<string>? Devices => null;

    /// <summary>The space that this host can use, from the storage. Cheap enough to be polled.</summary>
    Task<PoolSpace> SpaceAsync();

    /// <summary>Opens an active volume for reading. It lacks what QEMU has not flushed.</summary>
    IImageFile OpenImage(Guid volume);

    /// <summary>All of the pool, from the storage.</summary>
    Task<IReadOnlyList<VolumeInfo>> ReadAsync();

    /// <summary>The active volume that a socket, device or file is.</summary>
    Guid? At(string path);

    /// <summary>Those that are active by themselves, and not only below another one.</summary>
    Task<IReadOnlyList<Guid>> DisksAsync();

    /// <summary>Activates a new volume alone, for writing.</summary>
    /// <param name="route">The default is the route of its parent.</param>
    Task<DiskLayer> OpenAsync(Guid volume, DataRoute route = DataRoute.Default);

    /// <summary>How <see cref="DataRoute.Managed"/> presents a volume, which need not be active.</summary>
    DiskLayer Present(VolumeInfo volume);

    /// <summary>How the volume will be presented at its next activation.</summary>
    DiskLayer PresentNext(VolumeInfo volume) => Present(volume);

    /// <summary>Activates a disk for a manager.</summary>
    /// <param name="incoming">As <see cref="StandByAsync"/>.</param>
    Task<ActivateVolumeReply> AttachAsync(Guid volume, bool readOnly, bool incoming, DataRoute route);

    /// <summary>G4: activates a disk that another host still writes.</summary>
    Task<ActivateVolumeReply> StandByAsync(string reference);

    /// <summary>Restores <see cref="StandByAsync"/> for a volume on a LUN after a restart of the node. Needs no host id.</summary>
    Task HoldWritesAsync(Guid volume);

    /// <summary>Changes the use of one volume below a running guest.</summary>
    Task TurnAsync(Guid volume, LayerUse use);

    /// <summary>Deactivates one volume that a running guest has let go; what is below it stays.</summary>
    Task CloseAsync(Guid volume, Guid? formerChild = null);

    /// <summary>The other hosts that have a volume active, from the storage.</summary>
    Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume);

    DiskClaims Claims => DiskClaims.WithoutFencing;

    /// <summary>Does a program have this active volume open?</summary>
    Task<bool> IsOpenAsync(Guid volume);

    /// <summary>G7: a value that differs after the volume was written to; null for an image that has no data of its own.</summary>
    Task<string?> ContentVersionAsync(VolumeInfo volume);
}
