using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Storage.Block.Power;
using OvirtSpm.Storage.Block.Spm.Devices;
using OvirtSpm.Storage.Block.Spm.Garbage;
using OvirtSpm.Storage.Block.Spm.Images;
using OvirtSpm.Storage.Block.Spm.Recovery;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.VolumeOps.Recovery;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The SPM's request handlers for a pool on a volume group. An instance lasts for one term.</summary>
sealed class BlockStoragePool : LeadingPool, IInterimPool
{
    static readonly TimeSpan WarningsLast = TimeSpan.FromSeconds(3);

    /// <summary>The steps of all live operations wait for a reduction, so a host that hangs must not delay it for long.</summary>
    static readonly TimeSpan ShorteningLimit = TimeSpan.FromSeconds(10);

    readonly SpmTerm term;
    readonly ActivationMaps maps;
    readonly Membership membership;
    readonly PoolCounters counters;
    readonly VolumeCreation creation;
    readonly VolumeExtension extension;
    readonly VolumeRemoval removal;
    readonly VolumeGroupWork work;
    readonly DiskRemoval disks;
    readonly HostFencing fencing;
    readonly HostWithdrawal? withdrawal;
    readonly FencedRenewals fencedRenewals;
    readonly OffWatch? offWatch;
    readonly StoppedHosts? stoppedHosts;
    readonly DeadHost deadHost;
    readonly ILogger log;
    readonly TimeProvider clock;
    readonly SemaphoreSlim changingDevices = new(1);
    volatile SeenSpace? space;
    volatile SeenWarnings? warnings;

    public BlockStoragePool(
        SpmTerm term, ActivationMaps maps, Membership membership, IVolumeImager imager, IChoice choice, TimeProvider clock,
        PoolCounters counters, ILogger log, IHostFence? power = null, AskForView? askForView = null, OffWatch? offWatch = null)
        : base(term.Journal, term.Domain, term.Fence, clock)
    {
        (this.term, this.maps, this.membership, this.counters, this.clock, this.log) = (term, maps, membership, counters, clock, log);
        removal = new VolumeRemoval(term, maps, () => membership.Generation, imager, HostNameAsync,
            (what, bytes) => new WorkProgress(what, bytes, clock, log.Info).Add);
        var views = new HostViews(term.Domain, membership, maps, askForView);
        var layers = new LayerReduction(term, maps, imager, (host, limit) => ShortenAsync(views, host, limit), log);
        work = new VolumeGroupWork(term, maps, () => membership.Generation, HostNameAsync, removal, layers, imager, choice);
        disks = new DiskRemoval(work, RemoveAsync);
        creation = new VolumeCreation(
            term, maps, () => membership.Generation, imager, removal, work, GrowthPolicy.Default, choice, clock, membership.Identity.Name);
        extension = new VolumeExtension(term, maps, () => membership.Generation, imager, WriterOfAsync)
        {
            OnGuestExtend = counters.AllocatedToGuest,
        };
        var images = new ImageChanges(work, imager, GrowthPolicy.Default);
        var live = new LiveOperations(
            work, (request, amend) => creation.CreateAsync(request, amend: amend), imager, term.Domain, choice, clock, log, Arriving());
        IRecoveryRule[] rules =
        [
            new CreateRule(term, removal, images.TidyRolesAsync),
            new RemoveRule(term, removal, childLeft: new ImageLabels(work).ChildLeftAsync, locks: work.LockLeaving),
            new RemoveRule(term, removal, OperationKind.RemoveWiped, new ImageLabels(work).ChildLeftAsync, work.LockLeaving),
            new ExtendRawRule(term, maps, extension),
        ];
        var garbage = new GarbageCollection(
            term, Leases, maps, membership, volume => disks.DeleteAsync(new DeleteVolumeRequest(volume)), images.TidyRolesAsync, log);
        withdrawal = power is null ? null : new HostWithdrawal(term, membership, power, offWatch, () => WithdrawnGuests, clock);
        fencing = new HostFencing(term, membership, power, this.offWatch = offWatch, withdrawal, counters, clock);
        deadHost = new(term, membership, log, power);
        stoppedHosts = power is null ? null : new StoppedHosts(term.Domain, membership, power, clock);
        fencedRenewals = new FencedRenewals(term, membership, askForView);
        var voided = new VoidEntries(term, membership);
        var hosts = new HostRemoval(membership, term.Fence, voided.HasOthersAsync) { ClearEntries = voided.ClearAsync };
        var scratch = new ScratchExtents(term, maps, () => membership.Generation, removal, choice, clock, membership.Identity.Name);
        var trim = new FreeSpaceTrim(term, scratch, imager);
        var retirement = new DeviceRetirement(term, views, new VolumeRelocation(term, maps, work, scratch), work.Locks);
        removal.Freed = new FreedSpaceDiscard(term, trim, isOffline: membership.Identity.Url.Length == 0, clock, log).AfterAsync;
        var handlers = LunReader
            .HandlersOf(() => Task.FromResult(term.Volumes.View()), () => Task.FromResult(term.Domain), () => term.Domain.Lun)
            .On<ExtendVolumeRequest, ExtendVolumeReply>(ExtendAsync)
            .On<DeleteVolumeRequest, DeleteVolumeReply>(DeleteAsync)
            .On((SpaceRequest asked) => SpaceSetting.SetAsync(term, asked))
            .On((GarbageRequest asked) => asked.Collect ? garbage.CollectAsync() : garbage.FindAsync())
            .On((FenceHostRequest asked) => fencing.FenceAsync(asked))
            .On((ForgetHostRequest asked) => hosts.ForgetAsync(asked.Host))
            .On((TrimRequest asked) => trim.TrimAsync(asked))
            .On((GuardRequest asked) => GuardAsync(asked.On))
            .On((AddDeviceRequest asked) => ChangeDevicesAsync(() => new DeviceAddition(term, choice, views).AddAsync(asked)))
            .On((ResizeDevicesRequest _) => ChangeDevicesAsync(new DeviceGrowth(term, views).RunAsync))
            .On((DrainDeviceRequest asked) => ChangeDevicesAsync(() => retirement.DrainAsync(asked)))
            .On((RemoveDeviceRequest asked) => ChangeDevicesAsync(() => retirement.RemoveAsync(asked)));
        Connect(work, images, imager, live, rules, handlers, log);
    }

    /// <summary>R65: records the stops of a host that has withdrawn; null on a node without guests.</summary>
    public WithdrawnGuests? WithdrawnGuests { get; init; }

    public override int VolumeCount => term.Volumes.Group.LogicalVolumes.Count(lv => !SpecialVolumes.IsSpecial(lv.Name));

    /// <summary>The pool's warnings, cached for 3 s because they are polled every second and require a scan of all volumes.</summary>
    public override IReadOnlyList<WarningReply> Warnings =>
        (warnings is { } last && clock.GetElapsedTime(last.At) < WarningsLast ? last
        : warnings = new(clock.GetTimestamp(), WarningsOf(term.Volumes.View()))).All;

    List<WarningReply> WarningsOf(DomainView view) =>
    [
        .. VolumeWarnings.Ranked(VolumeWarnings.Of(view.Volumes, SlotGeometry.MaximumVolumes)),
        .. VolumeWarnings.Ranked(Fragmentation.Warnings(view)),
        .. VolumeWarnings.Ranked(fencing.Warnings, ProblemCode.FencingFailed),
        .. fencedRenewals.Warnings,
        .. stoppedHosts?.Warnings ?? [],
        .. withdrawal?.Warnings ?? [],
        .. VolumeWarnings.Ranked(BlockedOperations, ProblemCode.TaskStuck),
    ];

    public override Task TendAsync() => Task.WhenAll(
        fencedRenewals.CheckAsync(), stoppedHosts?.CheckAsync() ?? Task.CompletedTask, withdrawal?.CheckAsync() ?? Task.CompletedTask);

    public Task EndInterimIfOffAsync() => term.Fence.Deposed is { } deposed && offWatch?.IsOff(deposed) == true
        ? fencing.FenceAsync(new() { Host = $"{deposed}" }, needsProof: true) : Task.CompletedTask;

    public override async Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name)
    {
        var reply = await deadHost.ConfirmAsync(hosts, name);
        await fencing.ClearAttemptsAsync(reply.HostId);
        return reply;
    }

    public override Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change) => SpaceSetting.SetTimeoutsAsync(term, change);

    public override MoveTarget Arriving(RequestId? id = null) => new VolumeGroupTarget(term, work, removal, creation, id);

    protected override VolumeInfo? Find(Guid volume) => term.Volumes.Find(volume);

    protected override IEnumerable<VolumeInfo> Called(string alias) => term.Volumes.View().Called(alias);

    protected override MoveSource Source(RequestId? id) => new VolumeGroupSource(term, work, removal, id);

    protected override Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop) =>
        creation.CreateAsync(request, id, origin, progress, stop);

    async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request)
    {
        try
        {
            var reply = await (request.HostId is null ? extension.ExtendAsync(request, Admission.IdOf(request.Request))
                // R24: a host's extend skips the admission. Its size is absolute, so executing it again returns the current segments.
                : Requests.AskAsync(request.Request, OperationKind.Extend,
                    id => extension.ExtendAsync(request, id), _ => extension.ExtendAsync(request, null)));
            counters.Extended("done");
            return reply;
        }
        catch (Refusal refusal)
        {
            counters.Refused(request, refusal);
            throw;
        }
    }

    Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest request, IProgress<double>? progress, CancellationToken stop) =>
        Claims.RunAsync(() => disks.DeleteAsync(request, Admission.IdOf(request.Request), progress));

    async Task ShortenAsync(HostViews views, int host, VolumeLimit limit)
    {
        var shortening = views.ShortenAsync(host, limit);
        if (await Task.WhenAny(shortening, Task.Delay(ShorteningLimit, clock)) != shortening)
        {
            throw Refusal.Unavailable($"volume {limit.Volume} was not reduced: it is active on host id {host}, which does not respond.");
        }
        await shortening;
    }

    async Task<T> ChangeDevicesAsync<T>(Func<Task<T>> change)
    {
        using var turn = await changingDevices.EnterAsync();
        return await change();
    }

    async Task<GuardReply> GuardAsync(bool? wanted) => wanted is { } on
        ? await GuardSetting.SetAsync(term, on, membership.ForeignHostsOnDiskAsync) : DomainGuard.Describe(term.Domain, term.Volumes.Group);

    async Task<DeleteVolumeReply> RemoveAsync(VolumeInfo volume, DeleteVolumeRequest request, RequestId? id, IProgress<double>? progress)
    {
        var deleted = await removal.DeleteAsync(volume.Name, id, request.Wipe, request.Discard, progress);
        await new ImageLabels(work).ChildLeftAsync(volume.Parent);
        return deleted;
    }

    /// <summary>The pool's space for status displays, cached until the next commit. Allocation decisions do not use this cache.</summary>
    public override PoolSpace Space()
    {
        var (group, last) = (term.Volumes.Group, space);
        if (!ReferenceEquals(last?.Group, group))
        {
            space = last = new(group, SpaceRules.Of(term.Volumes.View()));
            counters.PromisedBytes = last.Space.PromisedBytes;
        }
        return last!.Space with { MetadataBytes = group.TextLength, MetadataLimitBytes = term.Domain.Room?.LimitBytes };
    }

    sealed record SeenSpace(VolumeGroup Group, PoolSpace Space);

    sealed record SeenWarnings(long At, IReadOnlyList<WarningReply> All);

    protected override VolumeReply Describe(VolumeInfo volume) => term.Volumes.View().Describe(volume, []);

    async Task<string?> WriterOfAsync(VolumeInfo volume, int except) =>
        (await maps.ReadAllAsync()).OtherWriters(volume.Tags.Slot!.Value, except) is [var writer, ..]
            ? await HostNameAsync(writer.Host) + (writer.Use == SlotUse.Unreadable ? " (its map cannot be read, so it counts as in use)" : "")
            : null;

    async Task<string> HostNameAsync(int hostId) => await membership.ReadRecordAsync(hostId) is { } record
        ? $"'{record.Name}' (host id {hostId}{(record.Url.Length > 0 ? ", " + membership.Identity.Show(record.Url) : "")})"
        : $"host id {hostId}";
}
