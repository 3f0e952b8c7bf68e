using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Extends volumes. Each extend is batched with other requests into the next commit.</summary>
/// <param name="writerOf">Names a host that has the volume active for writing, other than the given one.</param>
sealed class VolumeExtension(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, IVolumeImager imager, Func<VolumeInfo, int, Task<string?>> writerOf)
{
    const int NoHost = 0;

    readonly SemaphoreSlim rawGate = new(1);
    volatile Spare? spare;

    /// <param name="id">R24: the request id; null if the caller sent none, or the request was answered before.</param>
    public async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request, RequestId? id = null)
    {
        if (request.Epoch > term.Fence.Epoch)
        {
            // R28: the requesting host has seen a newer SPM, so extents from this one must not reach a guest.
            throw Refusal.NotLeader(
                $"host {request.HostId} has seen epoch {request.Epoch}, but this SPM has epoch {term.Fence.Epoch}: " +
                "send the request to the newer SPM.");
        }
        var volume = term.Volumes.Find(request.Volume);
        var extent = term.Volumes.Group.ExtentSizeBytes;
        if (volume.Slot.IsFlatCow() && request.SizeBytes > DomainView.MaximumBytes(volume, extent)
            && term.Volumes.Group is var group && group.Find(volume.Name) is { } lv)
        {
            // Read the sizes from the image: the slot may predate an internal snapshot, and an interim SPM may not update it (R37).
            var sizes = await imager.SizesAsync(new ImageLayer(volume.Name, VolumeFormat.Cow, lv.SizeBytes, Segments(group, lv), false));
            volume = volume with { Slot = volume.Slot!.WithSizes(sizes) };
        }
        var isOnDemand = request is { HostId: not null, ByPerson: false };
        var slot = Check(volume, request.SizeBytes, extent, isOnDemand || volume.Mark?.Kind == LiveKind.Arrival);
        if (slot.Format == VolumeFormat.Raw)
        {
            term.Fence.RefuseInterim();
            return await ExtendRawAsync(volume.Uuid, request.SizeBytes, extent, id);
        }
        // Only the host that has the volume active can load the new extents, and the SPM does not notify hosts of an extend.
        if (request.HostId is null && await writerOf(volume, NoHost) is { } writer)
        {
            throw Refusal.Conflict(
                $"volume {volume.Name} is active for writing on {writer}; " +
                "extend it on that node, which also makes the space available to its guest.");
        }
        // Allocate only on devices that the guest's host can see, or the guest would stall. The allocator would otherwise prefer a newly
        // added device, because it is the emptiest.
        Func<PhysicalVolume, bool>? reached = request.Devices is { } seen ? pv => seen.Contains(pv.Uuid.ToString()) : null;
        var use = await IsCopiedToAsync(volume) ? SpaceUse.Maintenance : isOnDemand ? SpaceUse.Guest : SpaceUse.User;
        if (request.HostId is null)
        {
            // No guest writes to this volume.
            use = await term.Space.InBulkAsync(use, maps);
        }
        var reply = await CommitAsync(
            volume, CowSizes.RoundUp(request.SizeBytes, extent) / extent, DomainView.MaximumBytes(volume, extent),
            use, Answer(volume, id), reached);
        return reply with { MaximumBytes = Math.Max(reply.MaximumBytes, reply.AllocatedBytes) };
    }

    /// <summary>Called with the bytes allocated to a running guest, for the free space forecast.</summary>
    public Action<long> OnGuestExtend { get; init; } = _ => { };

    /// <summary>Validates an extend without acquiring or writing anything.</summary>
    /// <param name="isOnDemand">The image needs the space, so it may exceed the nominal size (R45).</param>
    /// <returns>The volume's slot.</returns>
    public static VolumeSlot Check(VolumeInfo volume, long size, long extent, bool isOnDemand = false)
    {
        if (size <= 0)
        {
            throw Refusal.Invalid($"a size of {size} bytes is not valid; specify the minimum size that the volume needs.");
        }
        if (!volume.IsUsable || volume.Slot is not { } slot)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be extended: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (slot.Format == VolumeFormat.Raw && volume.Has(VolumeProblemKind.SizeMismatch))
        {
            // The LV is smaller than its capacity. New extents below the capacity are not zeroed, and would expose another volume's old
            // data.
            throw Refusal.Conflict($"volume {volume.Name} cannot be extended: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (slot.Format == VolumeFormat.Cow && isOnDemand && DomainView.LimitBytes(volume, extent) is var limit && size > limit)
        {
            throw Refusal.NoSpace($"volume {volume.Name} is so fragmented that it would exceed its limit of {SizeText.Format(limit)}. "
                + $"{Fragmentation.Advice(volume.Uuid, slot.IsFlat())}.");
        }
        if (slot.Format == VolumeFormat.Cow && !isOnDemand && DomainView.MaximumBytes(volume, extent) is var maximum && size > maximum)
        {
            throw Refusal.Invalid(
                $"volume {volume.Name} can use at most {SizeText.Format(maximum)}, not {SizeText.Format(size)}: beyond its virtual size " +
                "plus a tenth, it grows only when its guest needs the space. Specify a smaller size.");
        }
        if (slot.Format == VolumeFormat.Raw && CowSizes.RawBytes(size, extent) > DomainLimits.LargestDiskBytes)
        {
            throw Refusal.Invalid(
                $"{SizeText.Format(size)} exceeds the maximum disk size of " +
                $"{SizeText.Format(DomainLimits.LargestDiskBytes)}.");
        }
        return slot;
    }

    /// <summary>
    /// Extends the LV, zeroes the new extents, and then raises the capacity. A crash in between leaves an LV larger than the disk, and a
    /// retry zeroes the excess again.
    /// </summary>
    /// <remarks>Raw extends are serialized and never lower the capacity, because the smaller of two concurrent ones may run last.</remarks>
    async Task<ExtendVolumeReply> ExtendRawAsync(Guid uuid, long size, long extent, RequestId? id)
    {
        using var turn = await rawGate.EnterAsync();
        var volume = term.Volumes.Find($"{uuid}");
        var (before, after) = (CowSizes.RawBytes(Check(volume, size, extent).CapacityBytes, extent), CowSizes.RawBytes(size, extent));
        if (after <= before)
        {
            return await CommitAsync(volume, after / extent, before, SpaceUse.User, []);
        }
        RefuseBeyondChildren(volume, after, extent);
        return await ExtendHeldAsync(volume, after, extent, id, null);
    }

    /// <summary>A child cannot be merged into a parent that is larger than itself.</summary>
    void RefuseBeyondChildren(VolumeInfo volume, long bytes, long extent)
    {
        var children = ImageChain.ChildrenOf(volume.Uuid, term.Volumes.View().Volumes);
        if (volume.Slot!.Role == VolumeRole.Shared
            || children.Any(child => CowSizes.RawBytes(child.Slot?.CapacityBytes ?? 0, extent) < bytes))
        {
            throw Refusal.Conflict($"cannot extend volume {volume.Name}: other volumes are based on it, so it must not change. "
                + "Resize the disk instead; a merge enlarges its target by itself.");
        }
    }

    /// <summary>Resumes an extend that this or a former SPM left open, from the capacity in the slot.</summary>
    public async Task ResumeRawAsync(VolumeInfo volume, JournalRecord.Begun operation)
    {
        using var turn = await rawGate.EnterAsync();
        await ExtendHeldAsync(volume, operation.ToBytes, term.Volumes.Group.ExtentSizeBytes, null, operation);
    }

    /// <param name="resumed">Null for a new operation.</param>
    async Task<ExtendVolumeReply> ExtendHeldAsync(VolumeInfo volume, long after, long extent, RequestId? id, JournalRecord.Begun? resumed)
    {
        var number = volume.Tags.Slot!.Value;
        await using var hold = await SlotHold.TryTakeAsync(maps, number, generation)
            ?? throw Refusal.Conflict($"raw volume {volume.Name} is in use on the SPM's host; deactivate it first, since new extents are zeroed before a guest sees them.");
        // R10: check after writing this host's entry, so that this extend and a concurrent activation cannot both proceed.
        if (await writerOf(volume, maps.HostId) is { } writer)
        {
            throw Refusal.Conflict($"raw volume {volume.Name} is active for writing on {writer}; deactivate it first, since new extents are zeroed before a guest sees them.");
        }
        // Reread the slot now that the map entry excludes writers and deletion. With a stale capacity, guest data would be zeroed.
        await term.Volumes.RefreshSlotAsync(number);
        volume = term.Volumes.Find($"{volume.Uuid}");
        var slot = Check(volume, after, extent);
        if (volume.Tags.Slot != number)
        {
            throw Refusal.Conflict($"volume {volume.Name} was deleted and recreated in the meantime; try again.");
        }
        var before = CowSizes.RawBytes(slot.CapacityBytes, extent);
        if (after <= before)
        {
            EndLater(resumed, OperationOutcome.Done);
            return await CommitAsync(volume, after / extent, before, SpaceUse.User, []);
        }
        try
        {
            ImageWork.RefuseOverfull(volume, "cannot be extended", now => now with { CapacityBytes = after });
        }
        catch (Refusal)
        {
            EndLater(resumed, OperationOutcome.Undone);
            throw;
        }
        using var promised = resumed is null ? term.Space.Promise(new(volume.Uuid, after), $"volume {volume.Name} was not extended") : null;
        var operation = resumed ?? term.Journal.Begin(OperationKind.ExtendRaw, id, volume.Uuid, before, after);
        try
        {
            return await ZeroAndExposeAsync(volume, number, before, after, extent, operation, isNew: resumed is null);
        }
        finally
        {
            if (resumed is null)
            {
                term.Journal.Leave(operation);
            }
        }
    }

    async Task<ExtendVolumeReply> ZeroAndExposeAsync(
        VolumeInfo volume, int number, long before, long after, long extent, JournalRecord.Begun operation, bool isNew)
    {
        var use = isNew ? await term.Space.InBulkAsync(SpaceUse.User, maps) : SpaceUse.Guest;
        var reply = await CommitAsync(volume, after / extent, after, use, isNew ? [operation] : []);
        try
        {
            await imager.ZeroAsync(SkipBytes(reply.Segments, before), term.Fence.MayWrite);
        }
        catch (Exception failed) when (failed is Refusal or IOException && term.Fence.MayWrite())
        {
            // R24: the caller gets a failure, so recovery must not complete the extend. The extents stay allocated beyond the capacity.
            EndLater(operation, OperationOutcome.Undone);
            throw;
        }
        catch (Refusal failed) when (failed.Code == RefusalCode.NotLeader)
        {
            // R24: the outcome is unknown, because the next SPM resumes the extend.
            throw Refusal.Unknown(
                $"volume {volume.Name} has its new extents, but this host stopped being SPM while they were being zeroed. " +
                "The next SPM will complete the extension. It is safe to retry.");
        }
        // R13: the slot write is fenced, too. It preserves concurrent changes to the slot, such as a rename.
        await term.Volumes.ChangeSlotAsync(number, volume.Uuid, now => now with { CapacityBytes = Math.Max(now.CapacityBytes, after) });
        EndLater(operation, OperationOutcome.Done);
        return term.Fence.MayWrite()
            ? reply
            // R1: the deadline is checked after the last write has completed.
            : throw Refusal.Unknown(
                $"volume {volume.Name} has its new extents, but the deadline passed while its capacity was being written. " +
                "It is safe to retry.");
    }

    /// <summary>
    /// R46: whether the volume is the target of a live merge or move, which can wait for space. After the commit decision, the target
    /// counts as the guest's disk.
    /// </summary>
    async ValueTask<bool> IsCopiedToAsync(VolumeInfo volume) =>
        (volume.Tags.PartOf is { } upper ? term.Volumes.Find(upper) : volume)?.Mark is { } mark
        && mark.Kind == (volume.Tags.PartOf is null ? LiveKind.Arrival : LiveKind.Commit)
        && !await new DecisionStore(term.Domain).HasAsync(mark.Host, mark.Operation);

    /// <summary>R46: near the reserve, the target of a pull or a backup grows in small steps, so that its host can stop in time.</summary>
    /// <remarks>Such an extend cannot be refused, because the guest's own writes depend on it.</remarks>
    static long Ration(VolumeGroupDraft draft, VolumeInfo volume, long extents) =>
        volume.Mark?.Kind is LiveKind.Pull or LiveKind.Spare && draft.Find(volume.Name) is { } lv
            ? Math.Min(extents, lv.ExtentCount + Math.Max(1, SpaceRules.MaintenanceExtents(draft) / 4)) : extents;

    void EndLater(JournalRecord.Begun? operation, OperationOutcome outcome)
    {
        if (operation is not null)
        {
            term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        }
    }

    static IEnumerable<JournalRecord> Answer(VolumeInfo volume, RequestId? id) =>
        id is { } known ? [new JournalRecord.Answered(known, OperationKind.Extend, volume.Uuid, OperationOutcome.Done)] : [];

    /// <summary>Returns the segments without the first <paramref name="bytes"/> of the volume.</summary>
    public static List<SegmentReply> SkipBytes(IReadOnlyList<SegmentReply> segments, long bytes)
    {
        var behind = new List<SegmentReply>();
        foreach (var segment in segments)
        {
            var skipped = Math.Min(bytes, segment.LengthBytes);
            bytes -= skipped;
            if (skipped < segment.LengthBytes)
            {
                behind.Add(segment with { PvOffsetBytes = segment.PvOffsetBytes + skipped, LengthBytes = segment.LengthBytes - skipped });
            }
        }
        return behind;
    }

    async Task<ExtendVolumeReply> CommitAsync(
        VolumeInfo volume, long extents, long maximum, SpaceUse use, IEnumerable<JournalRecord> records, Func<PhysicalVolume, bool>? reached = null)
    {
        var result = await term.Worker.SubmitAsync($"extend {volume.Name}", draft =>
        {
            extents = use == SpaceUse.Guest ? Ration(draft, volume, extents) : extents;
            return SpaceRules.Refuse(draft, volume.Name, extents, use)
                ?? draft.Extend(volume.Name, extents, reached, isForGuest: use == SpaceUse.Guest);
        }, records);
        if (use == SpaceUse.Guest && result is PoolResult.Done given)
        {
            OnGuestExtend(Math.Max(0, extents * given.Group.ExtentSizeBytes - volume.AllocatedBytes));
        }
        return result switch
        {
            PoolResult.Done done => Reply(volume.Name, done, maximum) with { SpareBytes = SpareBytes(done.Group) },
            _ => throw PoolRefusals.Of(result, $"volume {volume.Name} was not extended", term.Volumes.Group),
        };
    }

    /// <summary>The pool's spare space, calculated once for all extends of a commit.</summary>
    long SpareBytes(VolumeGroup group) => (spare is { } last && ReferenceEquals(last.Group, group) ? last
        : spare = new(group, SpaceRules.Of(group, term.Domain.Devices).SpareBytes)).Bytes;

    sealed record Spare(VolumeGroup Group, long Bytes);

    static ExtendVolumeReply Reply(string name, PoolResult.Done done, long maximum)
    {
        var lv = done.Group.Find(name) ?? throw Refusal.NotFound($"volume {name} was deleted in the meantime.");
        return new ExtendVolumeReply(name, lv.SizeBytes, maximum, done.Epoch, done.Group.Seqno, Segments(done.Group, lv));
    }

    public static IReadOnlyList<SegmentReply> Segments(VolumeGroup group, LogicalVolume lv) =>
    [
        .. VolumeMapping.Map(group, lv).Select(range =>
            new SegmentReply(group.PhysicalVolumes[range.PvIndex].Uuid.ToString(), range.PvOffsetBytes, range.LengthBytes)),
    ];
}
