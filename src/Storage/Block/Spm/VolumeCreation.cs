using OvirtSpm.Formats.Foreign;
using OvirtSpm.Storage.Block.Spm.Images;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Creates a volume: LV marked INITIALIZING → image → volume lease → slot → final tags.</summary>
/// <remarks>
/// A crash leaves an LV tagged INITIALIZING and an open operation in the journal, which the next SPM rolls back. The LV has its slot tag
/// from the first commit, which reserves the slot for every later SPM and for oVirt, which does not read the journal. This host's
/// activation map entry for the slot keeps a successor from reallocating the extents while a write may be in flight (R13).
/// </remarks>
sealed class VolumeCreation(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, IVolumeImager imager, VolumeRemoval removal, VolumeGroupWork work, GrowthPolicy policy,
    IChoice choice, TimeProvider clock, string host)
{
    /// <summary>The largest sector size. Zeroing is aligned to it, because an imported disk may end within a sector.</summary>
    const long ZeroUnit = 4096;

    readonly HashSet<Guid> underWay = [];
    readonly Lock guard = new();

    /// <param name="outside">The source of the contents, if they come from outside the pool.</param>
    /// <param name="stop">Cancels and rolls back the creation until the contents have been written.</param>
    /// <param name="amend">Adjusts the new volume's slot before it is written, for example to add a live operation's mark.</param>
    public async Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id = null, ImageOrigin? outside = null, IProgress<double>? progress = null, CancellationToken stop = default,
        Func<VolumeSlot, VolumeSlot>? amend = null)
    {
        RefuseUnsupported(request);
        (var origin, request) = outside is null ? ImageOrigin.Of(request, work, isKept: amend is not null) : (outside, ImageOrigin.Filled(request, outside));
        var wanted = VolumeSpec.From(request, term.Domain.Uuid, term.Volumes.Group.ExtentSizeBytes, choice)
            with { Amend = amend, Devices = request.Devices };
        if (origin is ImageOrigin.On { Parent: var below })
        {
            wanted = wanted with { Parent = below.Uuid, Sequence = below.Slot!.Sequence + 1 };
        }
        return await ExclusivelyAsync(wanted, async () =>
            await AlreadyThereAsync(wanted, isCopy: outside is null) ?? await CreateAsync(wanted, origin, id, new Filling(progress ?? new Progress<double>(), stop)));
    }

    /// <exception cref="Refusal">The request uses an option that block domains do not support.</exception>
    public static void RefuseUnsupported(CreateVolumeRequest request)
    {
        if (request.Adopt is { } file)
        {
            throw Refusal.Unsupported(
                $"{file} cannot be adopted: volumes on a LUN are not files. Copy its content with 'spm volume import'.");
        }
        if (request is { Preallocate: true, Format: "cow" })
        {
            throw Refusal.Unsupported(
                "a cow volume on a LUN grows on demand and cannot be preallocated. Use --format raw, which allocates all space up front.");
        }
    }

    /// <summary>Creates the copy of a volume that is being moved from another domain, with the same UUID and properties.</summary>
    public Task<VolumeInfo> ReceiveAsync(ImageOrigin.Arrival arrival, CancellationToken stop)
    {
        var slot = arrival.Volume.Slot;
        var wanted = new VolumeSpec(arrival.Volume.Uuid, slot.Image, slot.Format, slot.CapacityBytes, null, NoZero: true) { Parent = slot.Parent };
        return ExclusivelyAsync(wanted, () => term.Volumes.Find(wanted.Uuid) is null
            ? CreateAsync(wanted, arrival, null, new Filling(new Progress<double>(), stop))
            : throw Refusal.Conflict($"volume {wanted.Uuid} already exists in this domain; it was not changed."));
    }

    async Task<VolumeInfo> ExclusivelyAsync(VolumeSpec wanted, Func<Task<VolumeInfo>> create)
    {
        lock (guard)
        {
            if (!underWay.Add(wanted.Uuid))
            {
                throw Refusal.Conflict($"volume {wanted.Uuid} is being created right now; try again in a moment.");
            }
        }
        try
        {
            var there = await create();
            CheckFence(wanted); // R1: acknowledge only while the term is valid
            return there;
        }
        finally
        {
            lock (guard)
            {
                underWay.Remove(wanted.Uuid);
            }
        }
    }

    /// <param name="isCopy">The request determines the initial contents. Otherwise, an existing volume cannot be assumed to match.</param>
    async Task<VolumeInfo?> AlreadyThereAsync(VolumeSpec wanted, bool isCopy)
    {
        if (term.Volumes.Find(wanted.Uuid) is not { } there)
        {
            return null;
        }
        if (there.Tags.Initializing)
        {
            await removal.RemoveLeftoverAsync(there);
            return null;
        }
        if (there.Tags.Removal != RemovalMark.None)
        {
            // Do not acknowledge a volume that is about to disappear.
            throw Refusal.Conflict($"volume {wanted.Uuid} exists and is being deleted; try again when the deletion has finished.");
        }
        return wanted.Accept(there, isCopy);
    }

    async Task<VolumeInfo> CreateAsync(VolumeSpec wanted, ImageOrigin origin, RequestId? id, Filling filling)
    {
        DomainRules.Admit(work.Rules, wanted, origin);
        await using var kept = await origin.KeepAsync(work);
        origin.Recheck(work);
        wanted = DiskIds.Label(wanted, origin, work);
        if (origin is ImageOrigin.On { Parent: { Slot.Role: VolumeRole.Leaf } parent })
        {
            ImageWork.RefuseOverfull(parent, "cannot become a parent", slot => slot with { Role = VolumeRole.Internal });
        }
        using var promised = work.Promise(SpacePromise.Of(wanted, work), $"{wanted.Called} was not created");
        if (origin is ImageOrigin.On { IsKept: false, Parent: { Slot.Role: VolumeRole.Leaf } held } && work.ChildrenOf(held).Count == 0)
        {
            await work.TryReduceReadOnlyAsync(held);
        }
        var slot = await term.Volumes.ReserveSlotAsync(maps);
        var operation = term.Journal.Begin(OperationKind.Create, id, wanted.Uuid, 0, wanted.CapacityBytes);
        try
        {
            return await CreateAsync(wanted, origin, slot, operation, filling);
        }
        finally
        {
            // If the operation is still open, recovery finishes it, in this term or the next.
            term.Journal.Leave(operation);
            // Release the slot even if the cleanup failed; slots are limited, and it would stay reserved for the whole term.
            term.Volumes.ReleaseSlot(slot);
        }
    }

    async Task<VolumeInfo> CreateAsync(VolumeSpec wanted, ImageOrigin origin, int slot, JournalRecord.Begun operation, Filling filling)
    {
        var finished = false;
        try
        {
            await using var hold = await SlotHold.TryTakeAsync(maps, slot, generation)
                ?? throw Refusal.Conflict($"slot {slot} is still in use on this node by a deleted volume; try again in a moment.");
            var bytes = await BytesAsync(wanted, origin, filling.Stop);
            var group = await CommitLvAsync(wanted, await UseAsync(wanted, wanted.UseFor(origin)), slot, bytes, operation);
            var segments = VolumeExtension.Segments(group, group.Find(wanted.Name)!);
            await FillAsync(wanted, origin, segments, filling);
            filling.Stop.ThrowIfCancellationRequested();
            CheckFence(wanted);
            await ResourceFormat.InitialiseAsync(
                new FencedArea(term.Domain.Leases, term.Fence), SlotGeometry.LeaseOffsetBytes(slot), term.Domain.Geometry, term.Domain.Lockspace, wanted.Name);
            await new SlotStore(new FencedArea(term.Domain.Slots, term.Fence), term.Domain.Uuid).WriteAsync(slot, wanted.Uuid, SlotOf(wanted, origin));
            await term.Volumes.RefreshSlotAsync(slot);
            if (origin is ImageOrigin.On { Parent.Slot.Role: VolumeRole.Leaf } on)
            {
                // Update the parent before completing the child, so that oVirt, which reads the slots, never sees a leaf with children.
                await work.WriteSlotAsync(on.Parent, below => below with { Role = VolumeRole.Internal });
            }
            await CommitTagsAsync(wanted, (origin as ImageOrigin.Arrival)?.From, slot, operation);
            finished = true;
            return term.Volumes.Find(wanted.Uuid)!;
        }
        finally
        {
            if (!finished && term.Fence.MayWrite() && term.Volumes.Find(wanted.Uuid) is { Tags.Initializing: true } leftover)
            {
                await removal.RemoveLeftoverAsync(leftover);
                if (origin is ImageOrigin.On { Parent: var parent })
                {
                    await new ImageLabels(work).ChildLeftAsync(parent.Uuid);
                }
            }
        }
    }

    /// <summary>A moved volume keeps its slot's fields, but is marked ILLEGAL, oVirt's state for a volume that must not be used.</summary>
    VolumeSlot SlotOf(VolumeSpec wanted, ImageOrigin origin)
    {
        if (origin is not ImageOrigin.Arrival { Volume.Slot: var there })
        {
            return wanted.Slot(term.Domain.Uuid, clock.GetUtcNow());
        }
        if (there.Format == VolumeFormat.Raw)
        {
            var arrived = term.Volumes.Find(wanted.Uuid)! with { Slot = there };
            there = there with { CapacityBytes = RawSize.OnLun(arrived, work.ExtentBytes, []) };
        }
        return there with { Domain = term.Domain.Uuid, Legality = VolumeLegality.Illegal };
    }

    async Task<long> BytesAsync(VolumeSpec wanted, ImageOrigin origin, CancellationToken stop)
    {
        var extent = term.Volumes.Group.ExtentSizeBytes;
        if (origin is ImageOrigin.Arrival arrival)
        {
            // A volume from a file domain need not be a whole number of extents.
            return CowSizes.RoundUp(arrival.Volume.AllocatedBytes, extent);
        }
        if (wanted.Format == VolumeFormat.Raw)
        {
            return CowSizes.RawBytes(wanted.CapacityBytes, extent);
        }
        // The volume grows as it is filled. Fail before a long copy if the contents are known not to fit.
        if (await MeasureAsync(origin, stop) is { } content)
        {
            var extents = CowSizes.RoundUp(Math.Min(content, wanted.MaximumBytes(extent)), extent) / extent;
            RefuseWithoutSpace(wanted, extents, await UseAsync(wanted, SpaceUse.Creation));
        }
        return (policy with { ExtentBytes = extent }).Initial(wanted.CapacityBytes);
    }

    /// <returns>
    /// The size of the contents; null if unknown. A raw image is not measured, because its written zeros would count as data.
    /// </returns>
    async Task<long?> MeasureAsync(ImageOrigin origin, CancellationToken stop) => origin switch
    {
        ImageOrigin.CopyOf { Chain: var chain } when chain.All(layer => layer.Slot!.Format == VolumeFormat.Cow) =>
            await imager.Content.MeasureAsync([.. chain.Select(work.Layer)], VolumeFormat.Cow, stop),
        ImageOrigin.FileOf { Source: { Format: DiskFormat.Qcow2 or DiskFormat.Vmdk } file } => await imager.Transfer.MeasureAsync(file, VolumeFormat.Cow, stop),
        _ => null,
    };

    async Task<SpaceUse> UseAsync(VolumeSpec wanted, SpaceUse use) => wanted.IsNewDisk ? await term.Space.InBulkAsync(use, maps) : use;

    void RefuseWithoutSpace(VolumeSpec wanted, long extents, SpaceUse use)
    {
        var group = term.Volumes.Group;
        var free = term.Domain.Devices.FreeExtents(group);
        var refused = SpaceRules.Refuse(new VolumeGroupDraft(group), wanted.Name, extents, use);
        if ((refused ?? (extents > free ? new EditOutcome.NoSpace(extents, free) : null)) is { } none)
        {
            throw PoolRefusals.Of(new PoolResult.Refused(none), $"volume {wanted.Name} was not created", group);
        }
    }

    async Task<VolumeGroup> CommitLvAsync(VolumeSpec wanted, SpaceUse use, int slot, long bytes, JournalRecord.Begun operation)
    {
        var extent = term.Volumes.Group.ExtentSizeBytes;
        var tags = (VolumeTags.Created with { Slot = slot }).ToTags();
        Func<PhysicalVolume, bool>? reached = wanted.Devices is { } seen ? pv => seen.Contains($"{pv.Uuid}") : null;
        var id = LvmUuid.FromRandomBytes(RandomIdentity.Bytes(choice, LvmUuid.Length));
        var result = await term.Worker.SubmitAsync(
            $"create {wanted.Name}", draft => SpaceRules.Refuse(draft, wanted.Name, bytes / extent, use)
                ?? draft.CreateLinear(wanted.Name, id, bytes / extent, tags, clock.GetUtcNow(), host, alsoSeen: reached), operation);
        return result is PoolResult.Done done ? done.Group : throw PoolRefusals.Of(result, $"volume {wanted.Name} was not created", term.Volumes.Group);
    }

    async Task FillAsync(VolumeSpec wanted, ImageOrigin origin, IReadOnlyList<SegmentReply> segments, Filling filling)
    {
        GrowLayer? grow = wanted.Format == VolumeFormat.Cow ? bytes => GrowAsync(wanted, bytes) : null;
        switch (origin, wanted.Format)
        {
            case (ImageOrigin.On { Parent: var parent } on, _):
                await imager.CreateCowAsync(wanted.Name, segments, wanted.CapacityBytes, term.Fence.MayWrite,
                    new ParentName(parent.Name, parent.Slot!.Format, wanted.HasSubclusters(work.Rules)));
                if (on.Changes is { } changes)
                {
                    var limit = CowSizes.LimitBytes(wanted.MaximumBytes(term.Volumes.Group.ExtentSizeBytes));
                    await ChangeCopy.RunAsync(imager.Content, new(wanted.Name, VolumeFormat.Cow, limit, segments, HasParent: true),
                        [.. changes.Chain.Select(work.Layer)], grow, term.Fence.MayWrite, filling.Progress, filling.Stop);
                }
                break;
            case (ImageOrigin.CopyOf { Chain: var chain }, _):
                var copy = await TargetAsync(wanted, segments, chain[0].Slot!.CapacityBytes);
                await imager.Content.CopyAsync(
                    [.. chain.Select(work.Layer)], copy, grow, term.Fence.MayWrite, filling.Progress, filling.Stop);
                break;
            case (ImageOrigin.FileOf { Source: var file }, _):
                var target = await TargetAsync(wanted, segments, file.VirtualSizeBytes);
                await imager.Transfer.ImportAsync(file, target, grow, term.Fence.MayWrite, filling.Progress, filling.Stop);
                break;
            case (ImageOrigin.Sent { Upload: var upload }, _):
                var empty = await TargetAsync(wanted, segments, upload.SizeBytes);
                (upload.Target, upload.Grow) = (empty, grow);
                await using (var disk = await imager.Transfer.OpenAsync(empty, grow, term.Fence.MayWrite, filling.Stop))
                {
                    await upload.RunAsync(disk, term.Fence.MayWrite, filling.Progress, filling.Stop);
                }
                break;
            case (ImageOrigin.Arrival arrival, _):
                await arrival.Fill(segments, filling.Stop);
                // Validate the image, because a guest in the source domain may have written an arbitrary header.
                await imager.Content.AcceptAsync(
                    new ImageLayer(wanted.Name, wanted.Format, arrival.Volume.AllocatedBytes, segments, arrival.Volume.Slot.HasParent),
                    term.Volumes.Find(wanted.Parent), term.Fence.MayWrite, filling.Stop);
                break;
            case (_, VolumeFormat.Cow):
                await imager.CreateCowAsync(wanted.Name, segments, wanted.CapacityBytes, term.Fence.MayWrite);
                break;
            case (_, _) when !wanted.NoZero:
                await imager.ZeroAsync(segments, term.Fence.MayWrite);
                break;
        }
    }

    /// <summary>Prepares the new volume as the target of a copy.</summary>
    /// <param name="sourceBytes">The size of the source. The rest of the volume is not copied and must read as zeros.</param>
    async Task<ImageLayer> TargetAsync(VolumeSpec wanted, IReadOnlyList<SegmentReply> segments, long sourceBytes)
    {
        if (wanted.Format == VolumeFormat.Cow)
        {
            var limit = wanted.MaximumBytes(term.Volumes.Group.ExtentSizeBytes);
            return new ImageLayer(wanted.Name, VolumeFormat.Cow, limit, segments, HasParent: false)
            {
                IsBlank = true, CapacityBytes = wanted.CapacityBytes,
            };
        }
        await imager.ZeroAsync(VolumeExtension.SkipBytes(segments, sourceBytes / ZeroUnit * ZeroUnit), term.Fence.MayWrite);
        return new ImageLayer(wanted.Name, VolumeFormat.Raw, wanted.CapacityBytes, segments, HasParent: false);
    }

    /// <summary>A thin volume is extended on demand while it is filled, because its final size is not known in advance.</summary>
    async Task<IReadOnlyList<SegmentReply>> GrowAsync(VolumeSpec wanted, long bytes)
    {
        var extents = CowSizes.RoundUp(bytes, term.Volumes.Group.ExtentSizeBytes) / term.Volumes.Group.ExtentSizeBytes;
        // A guest may have started since the last step.
        var use = await UseAsync(wanted, SpaceUse.Creation);
        var group = await work.CommitAsync(
            "fill", wanted.Name, draft => SpaceRules.Refuse(draft, wanted.Name, extents, use) ?? draft.Extend(wanted.Name, extents));
        return VolumeExtension.Segments(group, group.Find(wanted.Name)!);
    }

    async Task CommitTagsAsync(VolumeSpec wanted, Guid? movedFrom, int slot, JournalRecord.Begun operation)
    {
        var before = (VolumeTags.Created with { Slot = slot }).ToTags();
        var after = (VolumeTags.Finished(wanted.Image, wanted.Parent, slot) with { MovedFrom = movedFrom }).ToTags();
        var result = await term.Worker.SubmitAsync(
            $"finish {wanted.Name}", draft => draft.ReplaceTags(wanted.Name, before, after),
            new JournalRecord.Ended(operation.Operation, OperationOutcome.Done));
        if (result is not PoolResult.Done)
        {
            throw PoolRefusals.Of(result, $"the creation of volume {wanted.Name} did not complete", term.Volumes.Group);
        }
    }

    /// <summary>R13: checks the fence between commits, as required before writing to the special volumes.</summary>
    void CheckFence(VolumeSpec wanted)
    {
        if (!term.Fence.MayWrite())
        {
            throw Refusal.NotLeader(
                $"volume {wanted.Name} was not created: {term.Fence.ClosedBecause ?? "the deadline passed"}. " +
                "The partial volume is marked as incomplete; try again.");
        }
    }

    /// <summary>The progress callback and cancellation token for writing the contents.</summary>
    sealed record Filling(IProgress<double> Progress, CancellationToken Stop);
}
