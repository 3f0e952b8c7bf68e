using Microsoft.Extensions.Logging;
using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Files;

/// <summary>Handles the SPM's requests in a file domain, for one term.</summary>
sealed class FileStoragePool : LeadingPool
{
    readonly FileTerm term;
    readonly Membership membership;
    readonly FileWork work;
    readonly FileCreation creation;
    readonly FileRemoval removal;
    readonly DiskRemoval disks;
    readonly FileAllocations allocations;

    /// <param name="imager">Creates and changes images in the files of <paramref name="space"/>.</param>
    public FileStoragePool(
        FileTerm term, FileSpace space, VolumeUses uses, Membership membership, IVolumeImager imager, IChoice choice, TimeProvider clock, ILogger log)
        : base(term.Journal, term.Domain, term.Fence, clock)
    {
        (this.term, this.membership) = (term, membership);
        work = new FileWork(term, space, uses, membership, clock, choice) { Remove = RemoveAsync };
        allocations = new FileAllocations(term, clock);
        removal = new FileRemoval(term, work);
        disks = new DiskRemoval(work, (volume, asked, id, progress) => removal.DeleteAsync(volume, id, asked.Wipe, progress));
        creation = new FileCreation(term, work, imager, choice, clock);
        var images = new ImageChanges(work, imager, GrowthPolicy.Default);
        var live = new LiveOperations(
            work, (request, amend) => creation.CreateAsync(request, amend: amend), imager, term.Domain, choice, clock, log, Arriving());
        IRecoveryRule[] rules =
        [
            new CreatedRule(term, removal, images.TidyRolesAsync),
            new RemovedRule(term, removal, images.TidyRolesAsync, OperationKind.Remove),
            new RemovedRule(term, removal, images.TidyRolesAsync, OperationKind.RemoveWiped),
        ];
        var hosts = new HostRemoval(membership, term.Fence, async host => (await uses.AllAsync()).Any(user => user.HostId == host));
        var handlers = ShareReader
            .HandlersOf(() => Task.FromResult(term.Domain.Storage with { Settings = term.Settings }), () => Task.FromResult(term.Domain))
            .On<ExtendVolumeRequest, ExtendVolumeReply>(ExtendAsync)
            .On<DeleteVolumeRequest, DeleteVolumeReply>(DeleteAsync)
            .On((ForgetHostRequest asked) => hosts.ForgetAsync(asked.Host))
            .On<SpaceRequest, SpaceReply>(SetSpaceAsync)
            .On<GarbageRequest, GarbageReply>(CollectAsync);
        Connect(work, images, imager, live, rules, handlers, log);
    }

    public override int VolumeCount => term.Volumes.Count;

    public override IReadOnlyList<WarningReply> Warnings =>
        [.. VolumeWarnings.Ranked(VolumeWarnings.Of(term.Volumes.All, mostVolumes: null))];

    public override IReadOnlyList<VolumeInfo> SampleVolumes() => allocations.Sample();

    public override PoolSpace Space() => FileSpaceRules.Of(term.Space, term.Settings.Space, FileSpaceRules.Promised(term.Volumes.All));

    /// <summary>
    /// Removes a dead host's use entries and revokes its key. In a file domain, a dead host blocks no volumes, because the server revokes
    /// its locks and rejects its late writes.
    /// </summary>
    public override async Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name)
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

    public override Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change) =>
        term.SetAsync(term.Settings with { Pool = change(term.Settings.Pool) });

    public override MoveTarget Arriving(RequestId? id = null) => new FileMoveTarget(term, work, removal, creation, id);

    protected override VolumeInfo? Find(Guid volume) => term.Volumes.Find(volume);

    protected override IEnumerable<VolumeInfo> Called(string alias) => term.Volumes.Called(alias);

    protected override MoveSource Source(RequestId? id) => new FileMoveSource(term, work, removal, id);

    protected override Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id, ImageOrigin? origin, IProgress<double>? progress, CancellationToken stop) =>
        creation.CreateAsync(request, id, origin, progress, stop);

    protected override Task FinishAdoptionAsync(string file, Guid volume) => AdoptedFile.ForgetAsync(term, file, volume);

    /// <summary>Enlarges a raw volume. A thin volume needs no extend, because its file grows on demand.</summary>
    async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request)
    {
        var volume = ImageWork.Usable(term.Volumes.Find(request.Volume), "is not extended");
        if (volume.Slot!.Format == VolumeFormat.Raw && request.SizeBytes > volume.Slot.CapacityBytes)
        {
            volume = await new FileGrowth(work).GrowAsync(volume, request.SizeBytes);
        }
        return new ExtendVolumeReply(volume.Name, volume.AllocatedBytes, FileSpaceRules.MaxBytes(volume.Slot!), term.Fence.Epoch, 0, []);
    }

    Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest asked, IProgress<double>? progress, CancellationToken stop) =>
        disks.DeleteAsync(asked, Admission.IdOf(asked.Request), progress);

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
            using (await term.LockFoldersAsync())
            {
                await term.MoveAsync(path, draft, $"{path} was not removed");
            }
            await term.Share.RemoveAsync(draft);
            items.Add(garbage.Describe() with { Outcome = "removed", Collected = true });
        }
        return new GarbageReply(items);
    }

    protected override VolumeReply Describe(VolumeInfo volume) => new FileView(term.Volumes.All).Describe(volume, []);

    Task RemoveAsync(VolumeInfo volume) => removal.DeleteAsync(volume);
}
