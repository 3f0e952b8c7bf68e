using Microsoft.Extensions.Logging;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.VolumeOps.Recovery;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Files;

/// <summary>A pool on files, as its SPM answers for it. Lives as long as the SPM's term.</summary>
sealed class FileStoragePool : ILeadingPool
{
    readonly FileTerm term;
    readonly Membership membership;
    readonly FileWork work;
    readonly FileCreation creation;
    readonly FileRemoval removal;
    readonly ImageChanges images;
    readonly ImageExport export;
    readonly ImageDrift drift;
    readonly LiveOperations live;
    readonly RequestDeduplicator requests;
    readonly OperationRecovery recovery;
    readonly GrantChanges grants;
    readonly RequestHandlers handlers;

    /// <param name="imager">Makes and changes images in the files of <paramref name="space"/>.</param>
    public FileStoragePool(
        FileTerm term, FileSpace space, VolumeUses uses, Membership membership, IVolumeImager imager, IChoice choice, TimeProvider clock, ILogger log)
    {
        (this.term, this.membership) = (term, membership);
        requests = new RequestDeduplicator(term.Journal);
        removal = new FileRemoval(term, () => work!);
        work = new FileWork(term, space, uses, membership) { Remove = volume => removal.DeleteAsync(volume) };
        creation = new FileCreation(term, work, imager, choice, clock);
        images = new ImageChanges(work, imager, GrowthPolicy.Default);
        export = new ImageExport(work, imager, GrowthPolicy.Default);
        drift = new ImageDrift(work, imager);
        live = new LiveOperations(work, (request, amend) => creation.CreateAsync(request, amend: amend), imager, term.Domain, choice, clock, log);
        recovery = new OperationRecovery(
            term.Journal, term.Fence,
            [new CreatedRule(term, removal, images.TidyRolesAsync), new RemovedRule(term, removal, images.TidyRolesAsync, OperationKind.Remove), new RemovedRule(term, removal, images.TidyRolesAsync, OperationKind.RemoveWiped), .. images.Rules], clock, log);
        var leases = new LeaseCreation(term.Domain, term.Fence, clock);
        grants = new GrantChanges(term.Domain, term.Fence, clock);
        handlers = ShareReader.HandlersOf(() => Task.FromResult(term.Domain.Storage with { Settings = term.Settings }), () => Task.FromResult(term.Domain))
            .On<CreateVolumeRequest, VolumeReply>(CreateAsync)
            .On<ExtendVolumeRequest, ExtendVolumeReply>(ExtendAsync)
            .On<DeleteVolumeRequest, DeleteVolumeReply>(DeleteAsync)
            .On<VolumeChange, VolumeReply>(ChangeAsync)
            .On(async (VolumeChange.Freeze asked) => Describe(await live.TakeSnapshotAsync(asked)))
            .On(async (VolumeChange.Revert asked) => Describe(await live.RevertAsync(asked)))
            .On<LiveStep, LiveStepReply>(live.StepAsync)
            .On((MeasureVolumeRequest asked, IProgress<double>? _, CancellationToken stop) => export.MeasureAsync(asked.Volume, stop))
            .On<SpaceRequest, SpaceReply>(SetSpaceAsync)
            .On<GarbageRequest, GarbageReply>(CollectAsync)
            .On((CreateLeaseRequest asked) => leases.CreateAsync(asked.Name, asked.Request))
            .On((RebuildLeasesRequest _) => leases.RebuildAsync())
            .On((AddGrantRequest asked) => grants.AddAsync(asked))
            .On((RemoveGrantRequest asked) => grants.RemoveAsync(asked));
    }

    public int VolumeCount => term.Volumes.Count;

    public IReadOnlyList<string> Warnings => VolumeWarnings.Of(term.Volumes.All, mostVolumes: null);

    /// <summary>What it answers.</summary>
    public IEnumerable<Type> Answered => handlers.Answered;

    public async Task<TReply> AskAsync<TReply>(
        IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        await drift.BeforeAsync(request);
        return await handlers.AnswerAsync(request, progress, stop);
    }

    public PoolSpace Space() => FileSpaceRules.Of(term.Space, term.Settings.Space, FileSpaceRules.Promised(term.Volumes.All));

    public Task RecoverAsync(CancellationToken stop) => Task.WhenAll(recovery.RunAsync(stop), live.RecoverAsync(stop));

    public async Task RecoverOnceAsync()
    {
        await recovery.RunOnceAsync();
        await live.RecoverOnceAsync();
    }

    public Task SetAuthorityAsync(byte[] certificate, string? replaces) => grants.SetAuthorityAsync(certificate, replaces);

    public TaskReply? Recall(RequestId id) => TaskRecall.Find(term.Journal, id, volume => term.Volumes.Find(volume) is { } there ? Describe(there) : null);

    /// <summary>Nothing of a dead host is in the way here: its locks end, and with them its late writes. Its entries and its key go.</summary>
    public async Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name)
    {
        var host = new DeadHostCheck(membership).Checked(hosts, name);
        var entries = (await new VolumeUses(term.Share).AllAsync()).Where(user => user.HostId == host.Id).ToList();
        foreach (var entry in entries)
        {
            await new VolumeUses(term.Share).RemoveAsync(entry);
        }
        await new MemberRecordStore(term.Domain).CloseAsync(host.Id, host.View.Generation, new FencedArea(term.Domain.Spm, term.Fence));
        return new ConfirmDeadReply(host.Id, host.Name, [], 0);
    }

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        CreateFromAsync(request, new ImageOrigin.FileOf(file), progress, stop);

    public Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        export.ExportAsync(reference, path, format, progress, stop);

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) =>
        CreateFromAsync(request, new ImageOrigin.Sent(upload), progress, stop);

    public Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop) => export.DownloadAsync(reference, download, Describe, stop);

    public IMoveSource Leaving(RequestId? id = null) => Source(id);

    public bool Has(DepartureRequest request) => Source().Has(request);

    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) => requests.AskAsync(
        id, OperationKind.Remove, known => Source(known).LeaveAsync(request.Volume, departure, Describe, stop), MoveSource.LeftBefore);

    public Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) => requests.AskAsync(
        id, OperationKind.Create,
        async known => Describe(await new VolumeMove(source, new FileMoveTarget(term, work, removal, creation, known)).RunAsync(reference, progress, stop)), CreatedBefore);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    FileMoveSource Source(RequestId? id = null) => new(term, work, removal, id);

    Task<VolumeReply> CreateAsync(CreateVolumeRequest request, IProgress<double>? progress, CancellationToken stop) => CreateFromAsync(request, null, progress, stop);

    Task<VolumeReply> CreateFromAsync(CreateVolumeRequest request, ImageOrigin? outside, IProgress<double>? progress, CancellationToken stop) => requests.AskAsync(
        request.Request, OperationKind.Create, async id => Introduce(await creation.CreateAsync(request, id, outside, progress, stop)), CreatedBefore);

    Task<VolumeReply> CreatedBefore(Guid volume) => term.Volumes.Find(volume) is { } there
        ? Task.FromResult(Describe(there))
        : throw Refusal.NotFound($"volume {volume} was created by this request and has been deleted since.");

    /// <summary>A thin volume grows by itself. A raw one gets a larger disk.</summary>
    async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request)
    {
        var volume = ImageWork.Usable(term.Volumes.Find(request.Volume), "is not extended");
        if (volume.Slot!.Format == VolumeFormat.Raw && request.SizeBytes > volume.Slot.CapacityBytes)
        {
            volume = await new FileGrowth(work).GrowAsync(volume, request.SizeBytes);
        }
        return new ExtendVolumeReply(volume.Name, volume.AllocatedBytes, FileSpaceRules.MostBytes(volume.Slot!), term.Fence.Epoch, 0, []);
    }

    Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest asked, IProgress<double>? progress, CancellationToken stop) => requests.AskAsync(
        asked.Request, OperationKind.Remove, async id =>
        {
            var volume = term.Volumes.Find(asked.Volume);
            using var locked = work.LockLeaving(volume);
            await LiveMarks.RefuseInWorkAsync(work, volume);
            if (work.IsMerging(volume))
            {
                throw Refusal.Unavailable($"volume {volume.Name} is being merged into its parent and will be deleted by the merge. "
                    + "'spm journal show' shows what the merge is waiting for.");
            }
            return await removal.DeleteAsync(volume, id, asked.Wipe, progress);
        },
        gone => Task.FromResult(new DeleteVolumeReply($"{gone}", 0, 0)));

    async Task<VolumeReply> ChangeAsync(VolumeChange change, IProgress<double>? progress, CancellationToken stop) => ImageChanges.KindOf(change) is { } kind
        ? await requests.AskAsync(
            change.Request, kind, async id => Describe(await images.ChangeAsync(change, id, CancellationToken.None, progress)),
            volume => term.Volumes.Find(volume) is { } there ? Task.FromResult(Describe(there))
                : change.IsMerge ? Task.FromResult(VolumeReply.Merged($"{volume}"))
                : throw Refusal.NotFound($"volume {volume} was changed by this request and has been deleted since."))
        : await images.ChangeAsync(change, null, CancellationToken.None, progress) is var changed && change is VolumeChange.Describe ? Introduce(changed) : Describe(changed);

    async Task<SpaceReply> SetSpaceAsync(SpaceRequest request)
    {
        SpaceDescription.Check(request);
        await term.SetAsync(term.Settings with { Space = SpaceDescription.Changed(term.Settings.Space, request) });
        return SpaceDescription.Describe(Space());
    }

    async Task<GarbageReply> CollectAsync(GarbageRequest asked)
    {
        var found = await FileGarbage.FindAsync(term.Domain.Storage, term.Journal.Open.Select(operation => operation.Volume).ToHashSet());
        var items = new List<GarbageItem>();
        foreach (var garbage in found)
        {
            if (!asked.Collect || garbage.Path is not { } path)
            {
                items.Add(garbage.Describe());
                continue;
            }
            var draft = term.Draft();
            using (await term.AloneInFoldersAsync())
            {
                await term.MoveAsync(path, draft, $"{path} was not removed");
            }
            await term.Share.RemoveAsync(draft);
            items.Add(garbage.Describe() with { Outcome = "removed", Collected = true });
        }
        return new GarbageReply(items);
    }

    VolumeReply Describe(VolumeInfo volume) => new FileView(term.Volumes.All).Describe(volume, []);

    /// <summary>Of a volume that has just got its name.</summary>
    VolumeReply Introduce(VolumeInfo volume)
    {
        var namesakes = volume.Alias is { } alias ? term.Volumes.Called(alias).Where(other => other.Uuid != volume.Uuid).Select(other => other.Name).ToList() : [];
        return Describe(volume) with { Namesakes = namesakes.Count == 0 ? null : namesakes };
    }
}
