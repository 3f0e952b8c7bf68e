using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats.Domain;
using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>
/// The SPM's request handling that is common to all kinds of shared storage. R24: a repeated request is executed only once.
/// </summary>
abstract class LeadingPool(OperationJournal journal, IControlArea area, PoolFence fence, TimeProvider clock) : ILeadingPool, IAdmittedPool
{
    readonly GrantChanges grants = new(area, fence, clock);
    Parts parts = null!;

    Parts Full => UnlessInterim(parts);

    /// <summary>The request types that this pool handles.</summary>
    public IEnumerable<Type> Answered => parts.Handlers.Answered;

    public DiskClaims Claims { get; init; } = DiskClaims.WithoutFencing;

    public abstract int VolumeCount { get; }

    public abstract IReadOnlyList<WarningReply> Warnings { get; }

    bool IAdmittedPool.IsLocal => false;

    /// <summary>R24 for the requests that skip the admission.</summary>
    protected RequestDeduplicator Requests => parts.Admission.Deduplicator;

    /// <inheritdoc cref="OperationRecovery.Blocked"/>
    protected IEnumerable<string> BlockedOperations => parts.Recovery.Blocked;

    protected LeaseCreation Leases { get; } = new(area, fence, clock);

    public abstract PoolSpace Space();

    public virtual IReadOnlyList<VolumeInfo> SampleVolumes() => parts.Work.Volumes;

    public abstract Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name);

    public abstract Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change);

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        // R34: extends and fencing skip the initial term check, because their commits perform it.
        var isUrgent = request is ExtendVolumeRequest or FenceHostRequest;
        return isUrgent ? AdmitAsync() : InTermAsync(AdmitAsync);

        async Task<TReply> AdmitAsync()
        {
            var reply = await (isUrgent || request.OnlyReads ? parts : Full).Admission.RunAsync(request, AnswerAsync);
            if (request is CreateVolumeRequest { Adopt: { } file } && reply is VolumeReply adopted)
            {
                await FinishAdoptionAsync(file, Guid.Parse(adopted.Volume));
            }
            return reply;
        }

        async Task<TReply> AnswerAsync(IPoolRequest<TReply> admitted)
        {
            await parts.Drift.BeforeAsync(admitted);
            DomainRules.Before(admitted, parts.Work);
            await DiskIds.StoreAsync(admitted, parts.Work);
            // A deletion by name differs from one by UUID, so this gets the request as it was typed.
            await ImpliedNames.StoreAsync(request, parts.Work);
            return await parts.Handlers.AnswerAsync(admitted, progress, stop);
        }
    }

    public Task SetAuthorityAsync(byte[] certificate, string? replaces) => UnlessInterim(grants).SetAuthorityAsync(certificate, replaces);

    public Task RecoverAsync(CancellationToken stop) =>
        fence.Deposed is not null ? Task.CompletedTask : Task.WhenAll(parts.Recovery.RunAsync(stop), parts.Live.RecoverAsync(stop));

    public virtual Task TendAsync() => Task.CompletedTask;

    public async Task RecoverOnceAsync()
    {
        await Full.Recovery.RunOnceAsync();
        await parts.Live.RecoverOnceAsync();
    }

    public TaskReply? Recall(RequestId id) => TaskRecall.Find(journal, id, Known);

    public IMoveSource Leaving(RequestId id) => UnlessInterim(Source(id));

    /// <summary>This pool as the destination of a move.</summary>
    public abstract MoveTarget Arriving(RequestId? id = null);

    public bool Has(DepartureRequest request) => UnlessInterim(Source(null)).Has(request);

    public Task<DepartureRequest> AuthorizeAsync(string mover, DepartureRequest request) =>
        MoverGrants.AuthorizeAsync(grants, parts.Work, mover, request);

    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) =>
        InTermAsync(() => UnlessInterim(Requests).AskAsync(id, OperationKind.Remove, async known =>
        {
            await parts.Admission.AdmitDepartureAsync(request.Volume);
            return await Source(known).LeaveAsync(request.Volume, departure, Describe, stop);
        }, MoveSource.LeftBefore));

    public Task<VolumeReply> ReceiveVolumeAsync(
        IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) => Full.Admission.RunAsync(
        new ArrivalRequest($"{source.Domain}", reference, id),
        async _ => Describe(await new VolumeMove(source, Arriving(Admission.IdOf(id)), Arriving()).RunAsync(reference, progress, stop)));

    public async Task<VolumeReply> ReplicateVolumeAsync(
        IMoveSource source, string volume, IProgress<double> progress, CancellationToken stop) =>
        Describe(await new VolumeMove(source, UnlessInterim(Arriving())).ReplicateAsync(volume, progress, stop));

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        AdmitCreationAsync(request, new ImageOrigin.FileOf(file), progress, stop);

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) =>
        InTermAsync(() => AdmitCreationAsync(request, new ImageOrigin.Sent(upload), progress, stop));

    public Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop) =>
        InTermAsync(() => Full.Export.DownloadAsync(reference, download, Describe, stop));

    public Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        Full.Export.ExportAsync(reference, path, format, progress, stop);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    Task<VolumeInfo> IAdmittedPool.ResolveAsync(string reference) => Task.FromResult(parts.Work.Find(reference));

    Task<IEnumerable<VolumeInfo>> IAdmittedPool.ImageOfAsync(VolumeInfo volume) =>
        Task.FromResult(parts.Work.Volumes.Where(other => other.Slot?.Image == volume.Slot?.Image));

    Task<IEnumerable<Guid>> IAdmittedPool.CalledAsync(string alias) =>
        Task.FromResult(Called(alias).Where(volume => !volume.Tags.Initializing).Select(volume => volume.Uuid));

    Task<VolumeReply?> IAdmittedPool.DescribeAsync(Guid volume) => Task.FromResult(Known(volume));

    /// <summary>Registers the request handlers and recovery rules. A subclass must call this at the end of its constructor.</summary>
    /// <param name="rules">The recovery rules for the storage kind's own operations.</param>
    /// <param name="handlers">The handlers of the storage kind's own requests, to which the common ones are added.</param>
    protected void Connect(
        ImageWork work, ImageChanges images, IVolumeImager imager, LiveOperations live, IRecoveryRule[] rules, RequestHandlers handlers,
        ILogger log)
    {
        var export = new ImageExport(work, imager, GrowthPolicy.Default);
        var admission = new Admission(this, journal);
        handlers = handlers
            .On<CreateVolumeRequest, VolumeReply>((asked, progress, stop) => CreateAdmittedAsync(asked, null, progress, stop))
            .On<VolumeChange, VolumeReply>((asked, progress, _) => ChangeAsync(asked, progress))
            .On(async (VolumeChange.CreateSnapshot asked) => Describe(await Claims.RunAsync(() => live.TakeSnapshotAsync(asked))))
            .On(async (VolumeChange.Revert asked) => Describe(await Claims.RunAsync(() => live.RevertAsync(asked))))
            .On<RememberRequest, RememberReply>(admission.RememberAsync)
            .On<VolumeChange.Pull, VolumeReply>(async (asked, progress, _) =>
                Describe(await Claims.RunAsync(() => live.PullAsync(asked, progress))))
            .On((RefreshVolumeRequest asked) => Task.FromResult(Describe(ImageResize.CheckPlanned(work, asked))))
            .On<GuestVolumeRequest, VolumeReply>(ChangeGuestVolumeAsync)
            .On<LiveStep, LiveStepReply>(live.StepAsync)
            .On((MeasureVolumeRequest asked, IProgress<double>? _, CancellationToken stop) => export.MeasureAsync(asked.Volume, stop))
            .On((CreateLeaseRequest asked) => Leases.CreateAsync(asked.Name, asked.Request))
            .On((DeleteLeaseRequest asked) => Leases.DeleteAsync(asked.Name))
            .On((RebuildLeasesRequest _) => Leases.RebuildAsync())
            .On((AddGrantRequest asked) => MoverGrants.AddAsync(grants, work, asked))
            .On((RemoveGrantRequest asked) => grants.RemoveAsync(asked));
        parts = new(images, export, new ImageDrift(work, imager), live, new(journal, fence, [.. rules, .. images.Rules], clock, log),
            handlers, work, admission);
    }

    protected abstract VolumeInfo? Find(Guid volume);

    protected abstract IEnumerable<VolumeInfo> Called(string alias);

    protected abstract VolumeReply Describe(VolumeInfo volume);

    protected abstract MoveSource Source(RequestId? id);

    protected abstract Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop);

    /// <summary>Also runs for a repeated request that the journal answers, because the first one may have ended before this step.</summary>
    protected virtual Task FinishAdoptionAsync(string file, Guid volume) => Task.CompletedTask;

    /// <summary>R34: a deposed SPM starts no request.</summary>
    async Task<T> InTermAsync<T>(Func<Task<T>> request)
    {
        await fence.RequireTermAsync();
        try
        {
            return await request();
        }
        catch (Refusal failed) when (failed.Code == RefusalCode.Unavailable && !fence.MayWrite())
        {
            // A tool such as qemu-img reports the closed fence as an I/O error.
            throw Refusal.Unknown($"this host stopped being SPM during the request, which is safe to retry: {failed.Message}");
        }
    }

    /// <summary>R37: returns its argument, or throws while this host is only the interim SPM.</summary>
    T UnlessInterim<T>(T means)
    {
        fence.RefuseInterim();
        return means;
    }

    VolumeReply? Known(Guid volume) => Find(volume) is { } there ? Describe(there) : null;

    Task<VolumeReply> AdmitCreationAsync(
        CreateVolumeRequest request, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop) =>
        Full.Admission.RunAsync(request, _ => CreateAdmittedAsync(request, origin, progress, stop));

    async Task<VolumeReply> CreateAdmittedAsync(
        CreateVolumeRequest request, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop)
    {
        if (request.Replaces is not null && origin is null)
        {
            throw Refusal.Invalid("'replaces' applies only to uploads.");
        }
        Task<VolumeInfo> RunAsync(CreateVolumeRequest asked) => CreateAsync(asked, Admission.IdOf(request.Request), origin, progress, stop);
        var creation = request.Replaces is null ? RunAsync(request) : new DiskReplacement(parts.Work).RunAsync(request, RunAsync);
        return DescribeWithDuplicates(await creation);
    }

    async Task<VolumeReply> ChangeGuestVolumeAsync(GuestVolumeRequest asked)
    {
        if (asked is { Name: not null, Renames: not true })
        {
            return await AdmitCreationAsync(GuestVolumeRules.Creation(asked), null, null, CancellationToken.None);
        }
        var volume = Known(asked.Volume) is { } found && found.Guest == asked.Guest ? found
            : throw Refusal.NotFound($"guest {asked.Guest} has no volume {asked.Volume}.");
        if (asked.Name is not null)
        {
            return await parts.Admission.RenameGuestVolumeAsync(parts.Work.Find(volume.Volume), asked.Name, one => ChangeAsync(one, null));
        }
        // H9: a new raw disk could otherwise read the TPM's keys from the freed extents.
        await parts.Handlers.AnswerAsync(new DeleteVolumeRequest(volume.Volume, Wipe: true), null, CancellationToken.None);
        return volume;
    }

    async Task<VolumeReply> ChangeAsync(VolumeChange change, IProgress<double>? progress)
    {
        var changed = await (change is VolumeChange.Rename or VolumeChange.Set ? DiskClaims.WithoutFencing : Claims)
            .RunAsync(() => parts.Images.ChangeAsync(change, Admission.IdOf(change.Request), CancellationToken.None, progress));
        return change is VolumeChange.Rename ? DescribeWithDuplicates(changed) : Describe(changed);
    }

    /// <summary>Describes a volume that has just been given an alias, and lists the other volumes with the same alias.</summary>
    VolumeReply DescribeWithDuplicates(VolumeInfo volume)
    {
        var namesakes = (volume.Alias is { } alias ? Called(alias) : []).Where(other => other.Uuid != volume.Uuid).ToList();
        return Describe(volume) with { Namesakes = namesakes.Count == 0 ? null : namesakes.ConvertAll(other => other.Name) };
    }

    sealed record Parts(
        ImageChanges Images, ImageExport Export, ImageDrift Drift, LiveOperations Live, OperationRecovery Recovery,
        RequestHandlers Handlers, ImageWork Work, Admission Admission);
}
