namespace OvirtSpm.Guests.Live;

/// <summary>Port: the volumes of a pool one by one, as work on a running guest needs them.</summary>
interface ILiveVolumes
{
    /// <summary>What a former life of this node had active is known again.</summary>
    bool IsRestored { get; }

    /// <summary>All of the pool, from the storage.</summary>
    Task<IReadOnlyList<VolumeInfo>> ReadAsync();

    /// <summary>The active volume that a socket, device or file is.</summary>
    Guid? At(string path);

    /// <summary>Those that are active by themselves, and not only below another one.</summary>
    Task<IReadOnlyList<Guid>> DisksAsync();

    /// <summary>Activates a new volume alone, for writing.</summary>
    Task<DiskLayer> OpenAsync(Guid volume);

    /// <summary>G4: activates a disk that another host still writes.</summary>
    Task<ActivateVolumeReply> StandByAsync(string reference);

    /// <summary>Changes the use of one volume below a running guest.</summary>
    Task TurnAsync(Guid volume, LayerUse use);

    /// <summary>Deactivates one volume that a running guest has let go; what is below it stays.</summary>
    Task CloseAsync(Guid volume, Guid? formerChild = null);

    /// <summary>Does a program have this active volume open?</summary>
    Task<bool> IsOpenAsync(Guid volume);
}
