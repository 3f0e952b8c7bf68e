using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Live;

/// <summary>Port: access to the individual volumes of a pool, for operations on running guests.</summary>
interface ILiveVolumes
{
    /// <summary>Whether the activations from before the node's restart have been restored.</summary>
    bool IsRestored { get; }

    /// <summary>Whether a volume was active before the node's restart, and waits for its device. No guest's path resolves to it.</summary>
    bool IsPostponed(Guid volume) => false;

    /// <summary>Whether guests open volumes as files, so that their I/O bypasses this node.</summary>
    bool AreFiles { get; }

    /// <inheritdoc cref="LiveStep.Devices"/>
    IReadOnlyList<string>? Devices => null;

    /// <summary>The space that this host can use, from the storage. Cheap enough to be polled.</summary>
    Task<PoolSpace> SpaceAsync();

    /// <summary>Opens an active volume for reading. Writes that QEMU has not flushed may be missing.</summary>
    IImageFile OpenImage(Guid volume);

    /// <summary>The space that QEMU's commit into an active raw volume takes. On a LUN, such a volume is fully allocated.</summary>
    /// <param name="mayPunch">QEMU does not write the overlay's zeros as data.</param>
    Task<long> RawGrowthAsync(VolumeInfo overlay, VolumeInfo raw, bool mayPunch, CancellationToken stop) => Task.FromResult(0L);

    /// <summary>Returns the volume with its current allocation. A file grows without a change that <see cref="ReadAsync"/> sees.</summary>
    Task<VolumeInfo> MeasureAsync(VolumeInfo volume) => Task.FromResult(volume);

    /// <summary>Reads all volumes of the pool from the storage.</summary>
    Task<IReadOnlyList<VolumeInfo>> ReadAsync();

    /// <summary>Returns the active volume behind a socket, device or file path.</summary>
    Guid? At(string path);

    /// <summary>The volumes that were activated in their own right, and not just as the parent of another.</summary>
    Task<IReadOnlyList<Guid>> DisksAsync();

    /// <summary>Activates a new volume for writing, without its parents.</summary>
    /// <param name="route">The data path to use; by default, that of the volume's parent.</param>
    Task<DiskLayer> OpenAsync(Guid volume, DataRoute route = DataRoute.Default);

    /// <summary>How <see cref="DataRoute.Managed"/> presents a volume, which need not be active.</summary>
    DiskLayer Present(VolumeInfo volume);

    /// <summary>How the volume will be presented at its next activation.</summary>
    DiskLayer PresentNext(VolumeInfo volume) => Present(volume);

    /// <summary>Activates a disk for a manager.</summary>
    /// <param name="incoming">The disk is migrating here, and another host still writes to it; see <see cref="StandByAsync"/>.</param>
    Task<ActivateVolumeReply> AttachAsync(Guid volume, bool readOnly, bool incoming, DataRoute route);

    /// <summary>G4: activates a disk that another host still writes.</summary>
    Task<ActivateVolumeReply> StandByAsync(string reference);

    /// <summary>Restores <see cref="StandByAsync"/> for a volume on a LUN after a restart of the node. Needs no host id.</summary>
    Task HoldWritesAsync(Guid volume);

    /// <summary>Extends an active thin volume without using the reserve. Files grow by themselves.</summary>
    Task ExtendAsync(Guid volume, long bytes) => Task.CompletedTask;

    /// <inheritdoc cref="DataPath.IServedVolume.AbsentUsers"/>
    IReadOnlyList<int> AbsentUsersOf(Guid volume) => [];

    /// <summary>Records that a QEMU has closed a volume. After a node restart, it does that to an idle one without connecting.</summary>
    void NoteClosed(Guid volume, int process)
    {
    }

    /// <summary>R10: lets only the guest of a disk write to one of its backing volumes. Call this before that becomes writable.</summary>
    void Reserve(Guid volume, Guid top)
    {
    }

    /// <summary>Changes the access mode of a volume in a running guest's chain.</summary>
    Task SetUseAsync(Guid volume, LayerUse use);

    /// <summary>
    /// Deactivates one volume that a running guest has closed; its parents stay active. If <paramref name="formerChild"/> is given, the
    /// volume stays active while it has another active child or was activated explicitly.
    /// </summary>
    Task CloseAsync(Guid volume, Guid? formerChild = null);

    /// <summary>The other hosts that have a volume active, from the storage.</summary>
    Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume);

    /// <summary>The other hosts that keep this one from writing to a volume.</summary>
    async Task<IReadOnlyList<int>> HoldersAsync(Guid volume) =>
        [.. (await OtherUsersAsync(volume)).Where(user => user.Writes).Select(user => user.Host)];

    DiskClaims Claims => DiskClaims.WithoutFencing;

    IGuestVolumes GuestVolumes { get; }

    /// <summary>Whether a program has this active volume open. A postponed one counts as open.</summary>
    Task<bool> IsOpenAsync(Guid volume);

    /// <summary>G7: a value that differs after the volume was written to; null for an image that has no data of its own.</summary>
    Task<string?> ContentVersionAsync(VolumeInfo volume);

    /// <summary>The id of the host that last had the volume active for writing; null if the storage does not record one.</summary>
    Task<int?> LastWriterAsync(VolumeInfo volume) => Task.FromResult<int?>(null);

    /// <summary>R40: whether the metadata, as it was last read, has the boot of that record as fenced.</summary>
    bool IsFenced(Formats.SpmVolume.HostRecord host) => false;
}
