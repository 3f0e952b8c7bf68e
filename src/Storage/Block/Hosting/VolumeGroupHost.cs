using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Domain.Paths;
using OvirtSpm.Storage.Block.Power;
using OvirtSpm.Storage.Block.Spm.Devices;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>
/// One host's side of a block pool: activates volumes, serves them over NBD or device-mapper, and has the SPM extend them.
/// </summary>
sealed class VolumeGroupHost(
    PoolDomain domain, Membership membership, ActivationMaps maps, VolumeActivator activator, GuestService guests, VolumeGrowth growth, IVolumeImager imager,
    TimeProvider clock, IChoice choice, PoolCounters counters, ILogger log) : IHostedPool
{
    readonly VolumeGroupTakeover takeover = new(domain, clock, membership.Identity.Name, counters, membership.Terms);
    WithdrawnGuests? withdrawnGuests;

    /// <summary>Activates whole disks (a volume and its backing chain) for clients.</summary>
    public ChainActivator Chains { get; } = new(domain, activator, clock) { GuestsWith = guests.NamesWith };

    /// <summary>The multipath monitor; null if paths are not monitored.</summary>
    public PathWatch? Paths { get; init; }

    public EncryptionWatch? Crypt { get; init; }

    public MetadataWatch? Metadata { get; init; }

    /// <summary>Powers other hosts off and on; null if fencing is not available.</summary>
    public IHostFence? Power { get; init; }

    /// <inheritdoc cref="Power"/>
    public OffWatch? OffWatch { get; init; }

    public DiskClaims Claims { get; init; } = DiskClaims.WithoutFencing;

    /// <summary>Requests the device view of the node at a URL; null if there is no network.</summary>
    public Func<string, DeviceViewRequest, Task<DeviceViewReply>>? AskHost { get; init; }

    public IReadOnlyList<MultipathReply>? Multipaths => Paths?.Current.Select(device => device.Describe()).ToList();

    public IReadOnlyList<EncryptionReply>? Encryption => Crypt?.Current?.Describe();

    public GuestService Guests => guests;

    public PoolCounters Counters => counters;

    public ILiveVolumes Layers => new VolumeGroupLayers(domain, activator, Chains, ExtendHereAsync)
    {
        Claims = Claims, GuestVolumes = new LunGuestVolumes(domain, membership, maps, clock),
    };

    public RequestHandlers Reading => field ??= LunReader.HandlersOf(() => LunReader.ViewAsync(domain), () => Task.FromResult(domain), () => domain.Lun)
        .On((DeviceViewRequest asked) => ViewAsync(null, asked))
        .On(async (CheckVolumeRequest asked) => await LunReader.CheckAsync(await LunReader.ViewAsync(domain, asked.Volume), asked.Volume))
        .On((GetVolumeRequest asked) => GetVolumeAsync(asked.Volume));

    public IReadOnlyList<ActiveVolumeReply> Active => [.. activator.Active.Select(Describe)];

    /// <remarks>R40: a fenced boot can hold no volume, and the other hosts would take its term for ended.</remarks>
    public string? WhyUnfit => maps.Fenced.IsCompleted ? "this host was fenced, and has not been rebooted since" : null;

    public IEnumerable<WarningReply> Warnings =>
    [
        .. FenceWarnings,
        .. OffWatch?.Warnings ?? [],
        .. domain.Devices.Missing().Select(device => new WarningReply(
            WarningReply.Bad, $"{device} of the domain is not visible to this host: volumes stored on it cannot be used here, "
                + "and no space is allocated on it")),
        .. domain.Devices.Short().Select(pv => new WarningReply(WarningReply.Bad,
            $"{domain.Devices.PathOf(pv)} was enlarged, but this host still sees its old size. {DomainDevices.RescanAdvice}")),
        .. activator.Active.Where(one => one.Export.IsOutOfSpace && guests.NamesWith(one.Volume) is []).Select(one => new WarningReply(
            WarningReply.Care, $"volume {one.Volume} ran out of space, and its guest is not watched, so it may be paused. After "
                + "'spm guest watch', it resumes as soon as there is space. If it has exited, deactivate the volume")
        {
            Volumes = [$"{one.Volume}"],
        }),
        .. Paths?.Warnings ?? [],
        .. Crypt?.Current?.Warnings(SpaceTags.Parse(domain.Latest.Tags).Discards) ?? [],
        .. Metadata?.Warnings ?? [],
        .. activator.Exporter.Mapped?.Warnings ?? [],
        .. TrimWarnings,
    ];

    IEnumerable<WarningReply> FenceWarnings => maps.Fenced.IsCompleted ? [FencedHost.Warning("this host")] : [];

    IEnumerable<WarningReply> TrimWarnings =>
        activator.Exporter.Mapped is { DropsTrims: true } && SpaceTags.Parse(domain.Latest.Tags).Discards
            ? [new(WarningReply.Note, "the domain has discards on, but on this kernel the trims of guests with thin disks do not reach the "
                + "array. Use Linux 6.4 or later, or set \"activation\": \"nbd\"")]
            : [];

    public IReadOnlyList<WarningReply> FragmentedDisks =>
    [
        .. activator.Active.Where(one => !one.ReadOnly && one.MaximumBytes > one.NominalBytes)
            .Select(one => new WarningReply(
                WarningReply.Care, Fragmentation.Warning($"{one.Volume}", one.Volume, one.MaximumBytes, one.NominalBytes, one.IsFlat))
            {
                Code = ProblemCode.Volumes, Volumes = [$"{one.Volume}"],
            }),
    ];

    public Task<TermStart> BeginAsync(PoolFence fence) => takeover.BeginAsync(fence);

    public Task<string?> RehearseAsync() => takeover.RehearseAsync();

    public void Begun() => takeover.Begun();

    public ILeadingPool PoolOf(ITerm term) =>
        new BlockStoragePool(
            (SpmTerm)term, maps, membership, imager, choice, clock, counters, log, Power, AskHost is null ? null : ViewAsync, OffWatch)
        {
            Claims = Claims, WithdrawnGuests = withdrawnGuests,
        };

    public async Task RestoreAsync()
    {
        await (Metadata?.Devices?.Renewals?.RefuseOlderCopyAsync() ?? Task.CompletedTask);
        await activator.Restorer.RestoreAsync();
        await Chains.RestoredAsync();
    }

    public Task<bool> DropUnmarkedAsync() => activator.Shutdown.DropUnmarkedAsync();

    public Task WatchForFenceAsync(CancellationToken stop) => new FencedBootWatch(membership, maps, activator, clock, log).RunAsync(stop);

    public async Task<IReadOnlyList<string>> AdoptAsync(ulong generation) => await maps.AdoptAsync(generation);

    public async Task TendAsync(ulong generation)
    {
        // Restore the volumes of a device that has reappeared before stale entries are cleared below.
        await domain.DiscoverDevicesAsync();
        if (await activator.Restorer.RestoreLaterAsync())
        {
            await Chains.RestoredAsync();
        }
        await Chains.EndDeactivationsAsync();
        // An entry whose clearing failed would otherwise block the deletion of its volume for as long as this node runs.
        await maps.ClearLeftBehindAsync(generation);
    }

    public Task CloseAsync() => activator.Shutdown.CloseAsync();

    public Task<bool> CutOffAsync() => activator.Shutdown.DropFencedAsync();

    public void RecordStopsWith(WithdrawnGuests guests) => withdrawnGuests = guests;

    public Task AbandonAsync()
    {
        // The node's record of the revert takes its place, and the operator has to remove only one file.
        Metadata?.Devices?.Renewals?.Remove();
        return activator.Shutdown.DropAllAsync();
    }

    public Task HangUpAsync() => activator.Shutdown.HangUpAsync();

    public Task<string?> DetectMoveAsync() => domain.DetectMoveAsync();

    /// <remarks>R22: the SPM reads the headers every second, and its term ends if extents have moved.</remarks>
    public bool TermDetectsMoves => true;

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive) =>
        (readOnly ? DiskClaims.WithoutFencing : Claims).RunAsync(() => Chains.ActivateAsync(reference, readOnly, exclusive));

    public async Task<VolumeReply> DeactivateAsync(string reference, bool force)
    {
        var view = await LunReader.ViewAsync(domain, reference);
        var volume = view.Find(reference);
        if (activator.Find(volume.Uuid) is null && volume.Tags.Slot is { } slot)
        {
            await RefuseElsewhereAsync(volume, slot);
        }
        await Chains.DeactivateAsync(volume.Uuid, volume.Tags.Slot, force);
        return await LunReader.DescribeAsync(view, reference);
    }

    public async Task<bool> IsActiveHereAsync(string reference) => await ActiveHereAsync(reference) is not null;

    /// <summary>Extends a volume that is active on this host, and loads the new segments into its live table (R12).</summary>
    public async Task<ExtendVolumeReply> ExtendHereAsync(string reference, long sizeBytes)
    {
        var active = await ActiveHereAsync(reference) ?? throw Refusal.Conflict(
            $"volume {reference} is no longer active on this host. Try again.");
        var reply = await growth.GrowAsync(active.Volume, sizeBytes, CancellationToken.None, byOperator: true);
        guests.Grew(new(domain.Uuid, active.Volume), active.Export.AllocatedBytes);
        return reply;
    }

    Task<DeviceViewReply> ViewAsync(string? url, DeviceViewRequest request) =>
        url is null ? new OwnDeviceView(domain, membership, activator).ReportAsync(request) : AskHost!(url, request);

    async Task<VolumeReply> GetVolumeAsync(string reference)
    {
        var volume = await LunReader.DescribeAsync(await LunReader.ViewAsync(domain, reference), reference);
        return Guid.TryParseExact(volume.Volume, "D", out var uuid) ? volume with { Growth = guests.GrowthOf(uuid) } : volume;
    }

    /// <summary>
    /// Refuses a volume that is active only on other hosts. A success from the wrong node would suggest that it was deactivated.
    /// </summary>
    async Task RefuseElsewhereAsync(VolumeInfo volume, int slot)
    {
        var users = (await ActivationMaps.ReadAllAsync(domain)).UsersOf(slot).Where(user => user.Use is SlotUse.ReadWrite or SlotUse.ReadOnly).ToList();
        if (users.Count == 0 || users.Exists(user => user.Host == membership.Identity.HostId))
        {
            return;
        }
        throw await NotHere.RefusalAsync(membership, volume, users.Select(user => user.Host));
    }

    async Task<ActiveVolume?> ActiveHereAsync(string reference)
    {
        if (activator.Active.Count == 0)
        {
            return null;
        }
        return Guid.TryParseExact(reference, "D", out var uuid)
            ? activator.Find(uuid)
            : activator.Find((await LunReader.ViewAsync(domain, reference)).Find(reference).Uuid);
    }

    static ActiveVolumeReply Describe(ActiveVolume active) => new(
        active.Volume.ToString(), active.ReadOnly, active.Served.SocketPath, active.Export.AllocatedBytes, active.MaximumBytes,
        active.Export.HeldWrites, 0, active.IsExclusive);
}
