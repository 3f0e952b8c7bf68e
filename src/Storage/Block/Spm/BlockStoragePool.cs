using Microsoft.Extensions.Logging;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm.Garbage;
using OvirtSpm.Storage.Block.Spm.Images;
using OvirtSpm.Storage.Block.Spm.Recovery;
using OvirtSpm.Storage.Block.Spm.Terms;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.VolumeOps.Recovery;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>A pool on a volume group, as its SPM answers for it. Lives as long as the SPM's term.</summary>
sealed class BlockStoragePool : ILeadingPool
{
    static readonly TimeSpan WarningsLast = TimeSpan.FromSeconds(3);

    readonly RequestHandlers handlers;
    readonly SpmTerm term;
    readonly ActivationMaps maps;
    readonly Membership membership;
    readonly PoolCounters counters;
    readonly VolumeCreation creation;
    readonly VolumeExtension extension;
    readonly VolumeRemoval removal;
    readonly VolumeGroupWork work;
    readonly ImageChanges images;
    readonly ImageExport export;
    readonly ImageDrift drift;
    readonly LiveOperations live;
    readonly DeviceAddition devices;
    readonly RequestDeduplicator requests;
    readonly OperationRecovery recovery;
    readonly LeaseCreation leases;
    readonly GarbageCollection garbage;
    readonly GrantChanges grants;
    readonly ILogger log;
    readonly TimeProvider clock;
    volatile SeenSpace? space;
    volatile SeenWarnings? warnings;

    public BlockStoragePool(
        SpmTerm term, ActivationMaps maps, Membership membership, IVolumeImager imager, IChoice choice, TimeProvider clock, PoolCounters counters, ILogger log)
    {
        (this.term, this.maps, this.membership, this.counters, this.clock, this.log) = (term, maps, membership, counters, clock, log);
        requests = new RequestDeduplicator(term.Journal);
        devices = new DeviceAddition(term, choice);
        removal = new VolumeRemoval(term, maps, () => membership.Generation, imager, HostNameAsync, (what, bytes) => new WorkProgress(what, bytes, clock, log.Say).Add);
        work = new VolumeGroupWork(term, maps, () => membership.Generation, HostNameAsync, removal);
        creation = new VolumeCreation(
            term, maps, () => membership.Generation, imager, removal, work, GrowthPolicy.Default, choice, clock, membership.Identity.Name);
        extension = new VolumeExtension(term, maps, () => membership.Generation, imager, WriterOfAsync)
        {
            GaveToGuest = counters.GaveToGuest,
        };
        images = new ImageChanges(work, imager, GrowthPolicy.Default);
        export = new ImageExport(work, imager, GrowthPolicy.Default);
        drift = new ImageDrift(work, imager);
        live = new LiveOperations(work, (request, amend) => creation.CreateAsync(request, amend: amend), imager, term.Domain, choice, clock, log);
        recovery = new OperationRecovery(
            term.Journal, term.Fence,
            [
                new CreateRule(term, removal, images.TidyRolesAsync), new RemoveRule(term, removal, childLeft: new ImageLabels(work).ChildLeftAsync, locks: work.LockLeaving),
                new RemoveRule(term, removal, OperationKind.RemoveWiped, new ImageLabels(work).ChildLeftAsync, work.LockLeaving),
                new ExtendRawRule(term, maps, extension), .. images.Rules,
            ],
            clock, log);
        leases = new LeaseCreation(term.Domain, term.Fence, clock);
        garbage = new GarbageCollection(term, leases, maps, membership, volume => DeleteAsync(volume, id: null, wipe: false), images.TidyRolesAsync, log);
        grants = new GrantChanges(term.Domain, term.Fence, clock);
        handlers = LunReader.HandlersOf(() => Task.FromResult(term.Volumes.View()), () => Task.FromResult(term.Domain), () => term.Domain.Lun)
            .On<CreateVolumeRequest, VolumeReply>(CreateAsync)
            .On<ExtendVolumeRequest, ExtendVolumeReply>(ExtendAsync)
            .On<DeleteVolumeRequest, DeleteVolumeReply>(DeleteAsync)
            .On<VolumeChange, VolumeReply>(ChangeAsync)
            .On(async (VolumeChange.Freeze asked) => Describe(await live.TakeSnapshotAsync(asked)))
            .On(async (VolumeChange.Revert asked) => Describe(await live.RevertAsync(asked)))
            .On<LiveStep, LiveStepReply>(live.StepAsync)
            .On((MeasureVolumeRequest asked, IProgress<double>? _, CancellationToken stop) => export.MeasureAsync(asked.Volume, stop))
            .On((SpaceRequest asked) => SpaceSetting.SetAsync(term, asked))
            .On((GarbageRequest asked) => asked.Collect ? garbage.CollectAsync() : garbage.FindAsync())
            .On((GuardRequest asked) => GuardAsync(asked.On))
            .On((AddDeviceRequest asked) => devices.AddAsync(asked))
            .On((CreateLeaseRequest asked) => leases.CreateAsync(asked.Name, asked.Request))
            .On((RebuildLeasesRequest _) => leases.RebuildAsync())
            .On((AddGrantRequest asked) => grants.AddAsync(asked))
            .On((RemoveGrantRequest asked) => grants.RemoveAsync(asked));
    }

    public async Task<TReply> AskAsync<TReply>(
        IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        await drift.BeforeAsync(request);
        return await handlers.AnswerAsync(request, progress, stop);
    }

    /// <inheritdoc cref="GrantChanges.SetAuthorityAsync"/>
    public Task SetAuthorityAsync(byte[] certificate, string? replaces) => grants.SetAuthorityAsync(certificate, replaces);

    /// <summary>What it answers.</summary>
    public IEnumerable<Type> Answered => handlers.Answered;

    /// <summary>C8: what former SPMs left open, for as long as the term lasts.</summary>
    public Task RecoverAsync(CancellationToken stop) => Task.WhenAll(recovery.RunAsync(stop), live.RecoverAsync(stop));

    /// <summary>What can be ended at once; one may wait for the end of another.</summary>
    public async Task RecoverOnceAsync()
    {
        await recovery.RunOnceAsync();
        await live.RecoverOnceAsync();
    }

    public int VolumeCount => term.Volumes.Group.LogicalVolumes.Count(lv => !SpecialVolumes.IsSpecial(lv.Name));

    /// <summary>Asked for every second, and costs a walk over all volumes.</summary>
    public IReadOnlyList<string> Warnings => (warnings is { } last && clock.GetElapsedTime(last.At) < WarningsLast ? last
        : warnings = new(clock.GetTimestamp(), VolumeWarnings.Of(term.Volumes.View().Volumes, SlotGeometry.MaximumVolumes))).Texts;

    public Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name) => new DeadHost(term, membership, log).ConfirmAsync(hosts, name);

    /// <summary>This pool as the one that a volume leaves.</summary>
    public IMoveSource Leaving(RequestId? id = null) => Source(id);

    VolumeGroupSource Source(RequestId? id = null) => new(term, work, removal, id);

    /// <summary>This pool as the one that a volume comes to.</summary>
    public MoveTarget Arriving(RequestId? id = null) => new VolumeGroupTarget(term, work, removal, creation, id);

    /// <exception cref="Refusal">Another domain is meant, or the fence is closed.</exception>
    public bool Has(DepartureRequest request) => Source().Has(request);

    /// <summary>Keeps a volume for another domain until that one has it; then it is removed here.</summary>
    /// <returns>As it was.</returns>
    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) => requests.AskAsync(
        id, OperationKind.Remove, known => Source(known).LeaveAsync(request.Volume, departure, Describe, stop), MoveSource.LeftBefore);

    /// <summary>Takes a volume of another domain in.</summary>
    public Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) => requests.AskAsync(
        id, OperationKind.Create,
        async known => Describe(await new VolumeMove(source, Arriving(known)).RunAsync(reference, progress, stop)), CreatedBefore);

    Task<VolumeReply> CreateAsync(CreateVolumeRequest request, IProgress<double>? progress, CancellationToken stop) => requests.AskAsync(
        request.Request, OperationKind.Create,
        async id => Introduce(await creation.CreateAsync(request, id, progress: progress, stop: stop)), CreatedBefore);

    Task<VolumeReply> CreatedBefore(Guid volume) => term.Volumes.Find(volume) is { } there
        ? Task.FromResult(Describe(there))
        : throw Refusal.NotFound($"volume {volume} was created by this request and has since been deleted.");

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) => requests.AskAsync(
        request.Request, OperationKind.Create,
        async id => Introduce(await creation.CreateAsync(request, id, new ImageOrigin.FileOf(file), progress, stop)), CreatedBefore);

    /// <summary>R24: what became of a request that a former SPM was asked, as far as the journal knows.</summary>
    public TaskReply? Recall(RequestId id) => TaskRecall.Find(term.Journal, id, volume => term.Volumes.Find(volume) is { } there ? Describe(there) : null);

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) => requests.AskAsync(
        request.Request, OperationKind.Create,
        async id => Introduce(await creation.CreateAsync(request, id, new ImageOrigin.Sent(upload), progress, stop)), CreatedBefore);

    /// <summary>Lets somebody read what a volume is, as long as that lasts.</summary>
    public Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop) => export.DownloadAsync(reference, download, Describe, stop);

    public Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        export.ExportAsync(reference, path, format, progress, stop);

    async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request)
    {
        try
        {
            // R24: what is asked again gets the segments of now; the sizes are absolute, so the way of the first time gives them.
            var reply = await requests.AskAsync(
                request.Request, OperationKind.Extend, id => extension.ExtendAsync(request, id), _ => extension.ExtendAsync(request, null));
            counters.Extended("done");
            return reply;
        }
        catch (Refusal refusal)
        {
            counters.Refused(request, refusal);
            throw;
        }
    }

    Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest request, IProgress<double>? progress, CancellationToken stop) => requests.AskAsync(
        request.Request, OperationKind.Remove, id => DeleteAsync(request.Volume, id, request.Wipe, request.Discard, progress),
        volume => Task.FromResult(new DeleteVolumeReply(volume.ToString(), 0, term.Volumes.Group.Seqno)));

    async Task<VolumeReply> ChangeAsync(VolumeChange change, IProgress<double>? progress, CancellationToken stop) => ImageChanges.KindOf(change) is { } kind
        ? await requests.AskAsync(
            change.Request, kind, id => ChangeAsync(change, id, progress),
            volume => term.Volumes.Find(volume) is { } there
                ? Task.FromResult(Describe(there))
                : change.IsMerge ? Task.FromResult(VolumeReply.Merged($"{volume}"))
                : throw Refusal.NotFound($"volume {volume} was changed by this request and has since been deleted."))
        : await ChangeAsync(change, null, progress);

    async Task<GuardReply> GuardAsync(bool? wanted) => wanted is { } on
        ? await GuardSetting.SetAsync(term, on, membership.StrangersOnDiskAsync) : DomainGuard.Describe(term.Domain, term.Volumes.Group);

    async Task<VolumeReply> ChangeAsync(VolumeChange change, RequestId? id, IProgress<double>? progress)
    {
        var changed = await images.ChangeAsync(change, id, CancellationToken.None, progress);
        return change is VolumeChange.Describe ? Introduce(changed) : Describe(changed);
    }

    async Task<DeleteVolumeReply> DeleteAsync(string reference, RequestId? id, bool wipe, bool discard = false, IProgress<double>? progress = null)
    {
        var volume = term.Volumes.Find(reference);
        using var locked = work.LockLeaving(volume);
        await LiveMarks.RefuseInWorkAsync(work, volume);
        if (work.IsMerging(volume))
        {
            // Half of it may be in its parent: without it nobody could read that one any more.
            throw Refusal.Unavailable(
                $"volume {volume.Name} is being merged into its parent and will be deleted by the merge. " +
                "'spm journal show' shows what the merge is waiting for.");
        }
        var deleted = await removal.DeleteAsync(volume.Name, id, wipe, discard, progress);
        await new ImageLabels(work).ChildLeftAsync(volume.Parent);
        return deleted;
    }

    /// <summary>For people, who look often: reckoned anew only after a commit. What decides reckons for itself.</summary>
    public PoolSpace Space()
    {
        var (group, last) = (term.Volumes.Group, space);
        if (!ReferenceEquals(last?.Group, group))
        {
            space = last = new(group, SpaceRules.Of(term.Volumes.View()));
        }
        return last!.Space;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    sealed record SeenSpace(VolumeGroup Group, PoolSpace Space);

    sealed record SeenWarnings(long At, IReadOnlyList<string> Texts);

    VolumeReply Describe(VolumeInfo volume) => term.Volumes.View().Describe(volume, []);

    /// <summary>Of a volume that has just got its name.</summary>
    VolumeReply Introduce(VolumeInfo volume)
    {
        var view = term.Volumes.View();
        var namesakes = volume.Alias is { } alias ? view.Volumes.Where(other => other.Alias == alias && other.Uuid != volume.Uuid).Select(other => other.Name).ToList() : [];
        return view.Describe(volume, []) with { Namesakes = namesakes.Count == 0 ? null : namesakes };
    }

    async Task<string?> WriterOfAsync(VolumeInfo volume, int except) =>
        (await maps.ReadAllAsync()).OtherWriters(volume.Tags.Slot!.Value, except) is [var writer, ..]
            ? await HostNameAsync(writer.Host) + (writer.Use == SlotUse.Unreadable ? " (its map cannot be read, so it counts as in use)" : "")
            : null;

    async Task<string> HostNameAsync(int hostId) => await membership.ReadRecordAsync(hostId) is { } record
        ? $"'{record.Name}' (host id {hostId}{(record.Url.Length > 0 ? ", " + record.Url : "")})"
        : $"host id {hostId}";
}
