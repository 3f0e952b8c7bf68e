using OvirtSpm.Leases;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm.Images;

/// <summary>Image operations on LVs. Activation map entries hold the volumes; commits and slot writes change them.</summary>
sealed class VolumeGroupWork(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, Func<int, Task<string>> hostName, VolumeRemoval removal,
    LayerReduction layers, IVolumeImager imager, IChoice choice) : ImageWork(term.Journal, term.Fence, choice)
{
    public override long ExtentBytes => term.Volumes.Group.ExtentSizeBytes;

    public override SpaceTags Rules => SpaceTags.Parse(term.Volumes.Group.Tags);

    public override Task<PoolSpace> SpaceAsync() => Task.FromResult(SpaceRules.Of(term.Volumes.Group, term.Domain.Devices));

    public override IReadOnlyList<VolumeInfo> Volumes => term.Volumes.View().Volumes;

    public override VolumeInfo Find(string reference) => term.Volumes.Find(reference);

    public override VolumeInfo? Find(Guid volume) => term.Volumes.Find(volume);

    protected override async Task<string?> TruncationAsync(VolumeInfo volume) => await term.Volumes.View().TruncationAsync(volume);

    public override Task RefreshAsync(VolumeInfo volume) => volume.Tags.Slot is { } slot ? term.Volumes.RefreshSlotAsync(slot) : Task.CompletedTask;

    /// <summary>
    /// R10, R13: writes this host's activation map entries and then reads the other maps, so that this operation and a concurrent
    /// activation cannot both proceed.
    /// </summary>
    public override async Task<IAsyncDisposable> HoldAsync(IReadOnlyList<VolumeInfo> volumes)
    {
        var holds = new Holds();
        try
        {
            foreach (var volume in volumes)
            {
                var slot = volume.Tags.Slot ?? throw Refusal.Conflict(
                    $"volume {volume.Name} has no MD_ tag, so it is unknown whether a host uses it. See 'spm domain check --domain PATH'.");
                holds.Add(await SlotHold.TryTakeAsync(maps, slot, generation)
                    ?? throw Refusal.Conflict(
                        $"volume {volume.Name} is in use on the SPM's host; stop its guest or deactivate it first, or see 'spm task list'. "
                        + "To export or copy a running guest's disk, use a snapshot of it."));
            }
            var table = await maps.ReadAllAsync();
            foreach (var volume in volumes)
            {
                if (table.UsersOf(volume.Tags.Slot!.Value).Where(user => user.Host != maps.HostId).ToList() is [var other, ..] all)
                {
                    throw Refusal.Blocked(
                        $"volume {volume.Name} {VolumeUsers.Explain(other, await hostName(other.Host))}", SlotUser.Fenceable(all));
                }
                // Reread the slot while holding the entry, because the cached copy may be stale.
                await term.Volumes.RefreshSlotAsync(volume.Tags.Slot.Value);
            }
            // R34: before the hold was taken, a successor may have extended the volume, so check that this host is still SPM.
            await term.Fence.RequireTermAsync();
            return holds;
        }
        catch
        {
            await holds.DisposeAsync();
            throw;
        }
    }

    public override async Task<IReadOnlyList<int>> UsersAsync(VolumeInfo volume) =>
        volume.Tags.Slot is { } slot
            ? [.. (await maps.ReadAllAsync()).UsersOf(slot).Select(user => user.Host)] : [];

    public override ImageLayer Layer(VolumeInfo volume) => LayerOf(term.Volumes.Group, volume);

    public override async Task<string?> VersionAsync(IReadOnlyList<VolumeInfo> chain)
    {
        List<string?> parts = [$"{term.Domain.Uuid}", await UnstampedWriters.DescribeAsync(term.Domain)];
        foreach (var volume in chain)
        {
            // A volume that is restored, or moved away and back, keeps its name but gets a new LV.
            parts.Add(term.Volumes.Group.Find(volume.Name)?.Uuid.ToString());
            parts.Add(await WriteStamp.ReadAsync(term.Domain, volume.Tags.Slot!.Value));
        }
        return parts.Contains(null) ? null : string.Join(' ', parts);
    }

    public override Task RenewVersionAsync(VolumeInfo volume) => WriteStamp.WriteAsync(
        new FencedArea(term.Domain.Leases, term.Fence), volume.Tags.Slot!.Value, $"spm {maps.HostId} {generation()} {term.Seqno}");

    public static ImageLayer LayerOf(VolumeGroup group, VolumeInfo volume)
    {
        var lv = group.Find(volume.Name) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted in the meantime.");
        var slot = volume.Slot ?? throw Refusal.Conflict($"volume {volume.Name} has no valid slot.");
        return new ImageLayer(
            volume.Name, slot.Format, slot.Format == VolumeFormat.Raw ? Math.Min(slot.CapacityBytes, lv.SizeBytes) : lv.SizeBytes, VolumeExtension.Segments(group, lv), slot.HasParent);
    }

    public override Task<long?> RawCapacityAsync(VolumeInfo volume) => Task.FromResult<long?>(RawSize.OnLun(volume, ExtentBytes, Volumes));

    public override long RawBytes(long capacityBytes) => CowSizes.RawBytes(capacityBytes, ExtentBytes);

    public override async Task<VolumeInfo> GrowRawAsync(VolumeInfo volume, long capacityBytes)
    {
        var servedBytes = RawBytes(volume.Slot!.CapacityBytes);
        if (RawBytes(capacityBytes) > servedBytes)
        {
            await ExtendAsync(volume, Math.Max(RawBytes(capacityBytes), volume.AllocatedBytes));
            // New extents contain the data of deleted volumes.
            await imager.ZeroAsync(VolumeExtension.SkipBytes(Layer(volume).Segments, servedBytes), MayWrite);
        }
        return await WriteSlotAsync(volume, slot => slot with { CapacityBytes = Math.Max(slot.CapacityBytes, capacityBytes) });
    }

    public override IDisposable Promise(SpacePromise promise, string what) => term.Space.Promise(promise, what);

    public override async Task<VolumeInfo> WriteSlotAsync(VolumeInfo volume, Func<VolumeSlot, VolumeSlot> change)
    {
        Fenced(volume.Name);
        await term.Volumes.ChangeSlotAsync(volume.Tags.Slot!.Value, volume.Uuid, change);
        return Find(volume.Name);
    }

    public override Task ExtendAsync(VolumeInfo volume, long bytes) => CommitAsync("extend", volume.Name, draft =>
        SpaceRules.Refuse(draft, volume.Name, bytes / ExtentBytes, SpaceUse.Maintenance)
            ?? draft.Extend(volume.Name, bytes / ExtentBytes));

    public override async Task ReduceAsync(VolumeInfo volume, long bytes)
    {
        await WriteStamp.NoteReductionAsync(new FencedArea(term.Domain.Leases, term.Fence), volume.Tags.Slot!.Value);
        var before = term.Volumes.Group.Find(volume.Name);
        await CommitAsync("reduce", volume.Name, draft => draft.Reduce(volume.Name, bytes / ExtentBytes));
        await removal.Freed(before);
    }

    public override bool AllocatesAhead => true;

    public override Task ReduceReadOnlyAsync(VolumeInfo volume) => layers.ReduceAsync(this, volume);

    public override Task TryReduceReadOnlyAsync(VolumeInfo volume) => layers.TryReduceAsync(this, volume);

    /// <summary>Sets the parent in the slot first, because the slot takes precedence over the tag.</summary>
    public override async Task<VolumeInfo> SetParentAsync(VolumeInfo volume, Guid parent)
    {
        volume = await WriteSlotAsync(volume, slot => slot with { Parent = parent });
        await TagAsync(volume, volume.Tags with { Parent = parent }, "name the parent");
        return Find(volume.Name);
    }

    public override Task MarkPartAsync(VolumeInfo volume, Guid? of) => TagAsync(volume, volume.Tags with { PartOf = of }, "mark");

    public override Task DeleteAsync(VolumeInfo volume) => removal.DeleteAsync(volume.Name);

    public override async Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, VolumeInfo volume, long toBytes = 0)
    {
        var operation = term.Journal.Begin(kind, request, volume.Uuid, 0, toBytes);
        var result = await term.Worker.SubmitAsync($"begin {kind} {volume.Name}", _ => new EditOutcome.AlreadyThere(0), operation);
        if (result is not PoolResult.Done)
        {
            term.Journal.Leave(operation);
            throw PoolRefusals.Of(result, $"volume {volume.Name} was not changed", term.Volumes.Group);
        }
        return operation;
    }

    /// <returns>The group as it was committed.</returns>
    public Task<VolumeGroup> CommitAsync(
        string what, string volume, Func<VolumeGroupDraft, EditOutcome> apply, params IEnumerable<JournalRecord> records) =>
        term.CommitAsync($"{what} {volume}", $"the step '{what}' failed for volume {volume}", apply, records);

    Task TagAsync(VolumeInfo volume, VolumeTags tags, string what)
    {
        var (before, after) = (volume.Tags.ToTags(), tags.ToTags());
        return CommitAsync(what, volume.Name, draft => draft.ReplaceTags(volume.Name, before, after));
    }

    sealed class Holds : IAsyncDisposable
    {
        readonly List<SlotHold> holds = [];

        public void Add(SlotHold hold) => holds.Add(hold);

        public async ValueTask DisposeAsync()
        {
            List<Exception> failed = [];
            foreach (var hold in holds)
            {
                try
                {
                    await hold.DisposeAsync();
                }
                catch (Exception error) when (error is IOException or Refusal)
                {
                    // Release the other holds anyway. A leftover entry is cleared when this host next acquires its host id.
                    failed.Add(error);
                }
            }
            if (failed.Count > 0)
            {
                throw failed[0];
            }
        }
    }
}
