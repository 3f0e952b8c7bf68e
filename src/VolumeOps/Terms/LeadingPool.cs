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
abstract class LeadingPool(OperationJournal journal, IControlArea area, PoolFence fence, TimeProvider clock) : ILeadingPool
{
    readonly GrantChanges grants = new(area, fence, clock);
    readonly AliasClaims aliases = new();
    Parts parts = null!;

    Parts Full => UnlessInterim(parts);

    RequestDeduplicator Changes => UnlessInterim(Requests);

    /// <summary>The request types that this pool handles.</summary>
    public IEnumerable<Type> Answered => parts.Handlers.Answered;

    public DiskClaims Claims { get; init; } = DiskClaims.WithoutFencing;

    public abstract int VolumeCount { get; }

    public abstract IReadOnlyList<string> Warnings { get; }

    protected RequestDeduplicator Requests { get; } = new(journal);

    protected LeaseCreation Leases { get; } = new(area, fence, clock);

    public abstract PoolSpace Space();

    public virtual IReadOnlyList<VolumeInfo> SampleVolumes() => parts.Work.Volumes;

    public abstract Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name);

    public abstract Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change);

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        // R34: extends and fencing skip the initial term check, because their commits perform it.
        var isUrgent = request is ExtendVolumeRequest or FenceHostRequest;
        return isUrgent ? AnswerAsync() : InTermAsync(AnswerAsync);

        async Task<TReply> AnswerAsync()
        {
            await (isUrgent || request.OnlyReads ? parts : Full).Drift.BeforeAsync(request);
            GuestVolumeRules.Before(request, parts.Work);
            await DomainRules.BeforeAsync(request, parts.Work, area, clock);
            await DiskIds.StoreAsync(request, parts.Work);
            await ImpliedNames.StoreAsync(request, parts.Work);
            return await parts.Handlers.AnswerAsync(request, progress, stop);
        }
    }

    public Task SetAuthorityAsync(byte[] certificate, string? replaces) => UnlessInterim(grants).SetAuthorityAsync(certificate, replaces);

    public Task RecoverAsync(CancellationToken stop) =>
        fence.Deposed is not null ? Task.CompletedTask : Task.WhenAll(parts.Recovery.RunAsync(stop), parts.Live.RecoverAsync(stop));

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

    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) =>
        InTermAsync(() => Changes.AskAsync(
            id, OperationKind.Remove, known => Source(known).LeaveAsync(request.Volume, departure, Describe, stop), MoveSource.LeftBefore));

    public Task<VolumeReply> ReceiveVolumeAsync(
        IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) => Changes.AskAsync(
        id, OperationKind.Create,
        async known => Describe(await new VolumeMove(source, Arriving(known), Arriving()).RunAsync(reference, progress, stop)),
        CreatedBefore);

    public async Task<VolumeReply> ReplicateVolumeAsync(
        IMoveSource source, string volume, IProgress<double> progress, CancellationToken stop) =>
        Describe(await new VolumeMove(source, UnlessInterim(Arriving())).ReplicateAsync(volume, progress, stop));

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        CreateOnceAsync(request, new ImageOrigin.FileOf(file), progress, stop);

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) =>
        InTermAsync(() => CreateOnceAsync(request, new ImageOrigin.Sent(upload), progress, stop));

    public Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop) =>
        InTermAsync(() => Full.Export.DownloadAsync(reference, download, Describe, stop));

    public Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        Full.Export.ExportAsync(reference, path, format, progress, stop);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Registers the request handlers and recovery rules. A subclass must call this at the end of its constructor.</summary>
    /// <param name="rules">The recovery rules for the storage kind's own operations.</param>
    /// <param name="handlers">The handlers of the storage kind's own requests, to which the common ones are added.</param>
    protected void Connect(
        ImageWork work, ImageChanges images, IVolumeImager imager, LiveOperations live, IRecoveryRule[] rules, RequestHandlers handlers,
        ILogger log)
    {
        var export = new ImageExport(work, imager, GrowthPolicy.Default);
        handlers = handlers
            .On<CreateVolumeRequest, VolumeReply>((asked, progress, stop) => CreateOnceAsync(asked, null, progress, stop))
            .On<VolumeChange, VolumeReply>((asked, progress, _) => ChangeOnceAsync(asked, progress))
            .On((VolumeChange.CreateSnapshot asked) => AddTopOnceAsync(asked, () => live.TakeSnapshotAsync(asked)))
            .On((VolumeChange.Revert asked) => AddTopOnceAsync(asked, () => live.RevertAsync(asked)))
            .On<VolumeChange.Pull, VolumeReply>(async (asked, progress, _) =>
                Describe(await Claims.RunAsync(() => live.PullAsync(asked, progress))))
            .On((RefreshVolumeRequest asked) => Task.FromResult(Describe(ImageResize.CheckPlanned(work, asked))))
            .On<GuestVolumeRequest, VolumeReply>(ChangeGuestVolumeAsync)
            .On<LiveStep, LiveStepReply>(live.StepAsync)
            .On((MeasureVolumeRequest asked, IProgress<double>? _, CancellationToken stop) => export.MeasureAsync(asked.Volume, stop))
            .On((CreateLeaseRequest asked) => Leases.CreateAsync(asked.Name, asked.Request))
            .On((DeleteLeaseRequest asked) => Leases.DeleteAsync(asked.Name))
            .On((RebuildLeasesRequest _) => Leases.RebuildAsync())
            .On((AddGrantRequest asked) => grants.AddAsync(asked))
            .On((RemoveGrantRequest asked) => grants.RemoveAsync(asked));
        parts = new(images, export, new ImageDrift(work, imager), live, new(journal, fence, [.. rules, .. images.Rules], clock, log),
            handlers, work);
    }

    protected abstract VolumeInfo? Find(Guid volume);

    protected abstract IEnumerable<VolumeInfo> Called(string alias);

    protected abstract VolumeReply Describe(VolumeInfo volume);

    protected abstract MoveSource Source(RequestId? id);

    protected abstract Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop);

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

    Task<VolumeReply> CreateOnceAsync(
        CreateVolumeRequest request, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop) =>
        Changes.AskAsync(
            request.Request, OperationKind.Create,
            async id => DescribeWithDuplicates(await aliases.CreateAsync(
                request, uuid => Task.FromResult(Find(uuid) is { Tags.Initializing: false }),
                alias => Task.FromResult(Called(alias).Select(volume => volume.Uuid)),
                async () =>
                {
                    // R41: an earlier release would stop a flat volume's guest, or cut off its internal snapshots with 'volume reduce'.
                    await (request.Flat ? ReleaseGate.RequireAsync(area, "the flat volume was not created") : Task.CompletedTask);
                    return await (request.Replaces is null ? CreateAsync(request, id, origin, progress, stop)
                        : origin is null ? throw Refusal.Invalid("'replaces' applies only to uploads.")
                        : new DiskReplacement(parts.Work).RunAsync(request, standby => CreateAsync(standby, id, origin, progress, stop)));
                })),
            CreatedBefore);

    async Task<VolumeReply> ChangeGuestVolumeAsync(GuestVolumeRequest asked)
    {
        if (asked.Name is not null)
        {
            return await CreateOnceAsync(GuestVolumeRules.Creation(asked), null, null, CancellationToken.None);
        }
        var volume = Known(asked.Volume) is { } found && found.Guest == asked.Guest ? found
            : throw Refusal.NotFound($"guest {asked.Guest} has no volume {asked.Volume}.");
        // H9: a new raw disk could otherwise read the TPM's keys from the freed extents.
        await parts.Handlers.AnswerAsync(new DeleteVolumeRequest(volume.Volume, Wipe: true), null, CancellationToken.None);
        return volume;
    }

    /// <summary>R24: a repeated snapshot or revert is recognized by the volume that it created, and later by the journal.</summary>
    async Task<VolumeReply> AddTopOnceAsync(VolumeChange asked, Func<Task<VolumeInfo>> add)
    {
        var hasId = RequestId.TryParse(asked.Request, out var id);
        if (hasId && journal.Find(id).Answer is { } answer)
        {
            return answer.Volume == StoppedSnapshots.TopOf(asked)
                ? await CreatedBefore(answer.Volume) : throw RequestDeduplicator.OtherKind(id);
        }
        var top = await Claims.RunAsync(add);
        journal.Enqueue(hasId ? [new JournalRecord.Answered(id, OperationKind.Create, top.Uuid, OperationOutcome.Done)] : []);
        return Describe(top);
    }

    Task<VolumeReply> CreatedBefore(Guid volume) =>
        Task.FromResult(
            Known(volume) ?? throw Refusal.NotFound($"volume {volume} was created by this request and has since been deleted."));

    Task<VolumeReply> ChangeOnceAsync(VolumeChange change, IProgress<double>? progress)
    {
        return ImageChanges.KindOf(change) is not { } kind ? ChangeAsync(null) : Requests.AskAsync(
            change.Request, kind, ChangeAsync, volume => Task.FromResult(Known(volume) ?? (change.IsMerge ? VolumeReply.Merged($"{volume}")
                : throw Refusal.NotFound($"volume {volume} was changed by this request and has since been deleted."))));

        async Task<VolumeReply> ChangeAsync(RequestId? id)
        {
            var changed = await (change is VolumeChange.Rename or VolumeChange.Set ? DiskClaims.WithoutFencing : Claims)
                .RunAsync(() => parts.Images.ChangeAsync(change, id, CancellationToken.None, progress));
            return change is VolumeChange.Rename ? DescribeWithDuplicates(changed) : Describe(changed);
        }
    }

    /// <summary>Describes a volume that has just been given an alias, and lists the other volumes with the same alias.</summary>
    VolumeReply DescribeWithDuplicates(VolumeInfo volume)
    {
        var namesakes = (volume.Alias is { } alias ? Called(alias) : []).Where(other => other.Uuid != volume.Uuid).ToList();
        return Describe(volume) with { Namesakes = namesakes.Count == 0 ? null : namesakes.ConvertAll(other => other.Name) };
    }

    sealed record Parts(
        ImageChanges Images, ImageExport Export, ImageDrift Drift, LiveOperations Live, OperationRecovery Recovery,
        RequestHandlers Handlers, ImageWork Work);
}
