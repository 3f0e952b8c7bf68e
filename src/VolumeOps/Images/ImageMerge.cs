namespace OvirtSpm.VolumeOps.Images;

/// <summary>The offline merge: commits a volume's data into its parent, and removes the volume from the chain.</summary>
/// <remarks>
/// <code>
/// step                                              recovery after a crash at this point
/// 0 the operation is journaled                      rolled back
/// 1 the parent is extended and resized              rolled back; 'reduce' frees the extra space
/// 2 the parent's slot is set to ILLEGAL             resumed; read through the upper volume, the disk is unchanged
/// 3 the data is committed                           repeated; the upper volume still has all its data
/// 4 the child's header and slot name the parent     repeated
/// 5 the upper volume's slot is set to ILLEGAL       resumed at 6; the parent has all the data
/// 6 the parent's slot is set to LEGAL, GEN + 1      resumed at 7
/// 7 the upper volume is deleted
/// </code>
/// Nothing else writes to an ILLEGAL parent, so every step is idempotent.
/// <para>If QEMU fails at step 1 or 3, a retry would fail too, so the merge is rolled back and the parent is left LEGAL.</para>
/// </remarks>
sealed class ImageMerge(ImageWork work, IImageTool tool, GrowthPolicy policy)
{
    public async Task<VolumeInfo> MergeAsync(
        VolumeInfo top, RequestId? id, int? generation, InternalSnapshots snapshots, IProgress<double> progress, CancellationToken stop)
    {
        var (below, child) = Check(work, top);
        using var locked = Lock(top, below, child);
        await work.RefuseTruncatedAsync([top, below]);
        JournalRecord.Begun? operation = null;
        try
        {
            await using (await work.HoldAsync(All(top, below, child)))
            {
                var (belowNow, childNow) = Check(work, ImageWork.Expect(work.Find(top.Name), generation));
                if ((belowNow.Uuid, childNow?.Uuid) != (below.Uuid, child?.Uuid))
                {
                    throw Refusal.Conflict($"the chain of volume {top.Name} changed in the meantime; check it and try again.");
                }
                // Validate the headers first: a later failure would leave the parent marked and unusable.
                await tool.CheckAsync([.. work.Chain(work.Find(top.Name)).Concat(child is null ? [] : [work.Find(child.Name)]).Select(work.Layer)]);
                await snapshots.RefuseCommitAsync(work.Find(top.Name));
                operation = await work.BeginAsync(OperationKind.Merge, id, top);
                await MoveAsync(operation, top, below, child, progress, stop);
            }
            return await EndAsync(operation, top, below);
        }
        finally
        {
            if (operation is not null)
            {
                work.Leave(operation);
            }
        }
    }

    /// <summary>Completes or rolls back a merge that was left open in the journal.</summary>
    public async Task<OperationOutcome> ResumeAsync(VolumeInfo top, JournalRecord.Begun operation)
    {
        var below = work.Find(top.Parent)
            ?? throw Refusal.Conflict($"the parent of volume {top.Name}, into which it was being merged, is missing; see 'spm domain check'.");
        // Reread the slots, because a write that reported an error may have landed.
        await work.RefreshAsync(top);
        await work.RefreshAsync(below);
        (top, below) = (work.Find(top.Name), work.Find(below.Name));
        if (top.Slot is null || below.Slot is null)
        {
            throw Refusal.Conflict(
                $"the metadata of volume {(top.Slot is null ? top : below).Name} is not valid, so its merge cannot continue; " +
                "'spm domain check' shows why.");
        }
        if ((top.Slot.Legality, below.Slot.Legality) == (VolumeLegality.Legal, VolumeLegality.Legal))
        {
            work.End(operation, OperationOutcome.Undone);
            return OperationOutcome.Undone;
        }
        // After step 4, the child already names the lower volume as its parent.
        var child = work.ChildrenOf(top).Concat(work.ChildrenOf(below)).FirstOrDefault(other => other.Uuid != top.Uuid);
        using var locked = Lock(top, below, child);
        await using (await work.HoldAsync(All(top, below, child)))
        {
            await MoveAsync(operation, top, below, child, new Progress<double>(), CancellationToken.None);
        }
        await EndAsync(operation, top, below);
        return OperationOutcome.Done;
    }

    /// <summary>Steps 1 to 6. The caller must hold the volumes.</summary>
    async Task MoveAsync(JournalRecord.Begun operation, VolumeInfo top, VolumeInfo below, VolumeInfo? child, IProgress<double> progress, CancellationToken stop)
    {
        (top, below) = (work.Find(top.Name), work.Find(below.Name));
        if (top.Slot!.Legality == VolumeLegality.Legal)
        {
            below = await CommitAndRelinkAsync(operation, top, below, child, progress, stop);
            top = await work.WriteSlotAsync(top, slot => slot with { Legality = VolumeLegality.Illegal });
        }
        if (below.Slot!.Legality != VolumeLegality.Legal)
        {
            await work.WriteSlotAsync(below, slot => (slot.MergedWith(top.Slot!) with
            {
                Legality = VolumeLegality.Legal,
                Role = child is null ? VolumeRole.Leaf : VolumeRole.Internal,
                CapacityBytes = Math.Max(slot.CapacityBytes, child is null ? SizeIn(work, slot, top) : top.Slot!.CapacityBytes),
            }).WithNextGeneration());
        }
        work.Fenced(top.Name);
    }

    /// <summary>Step 7. The hold must be released first, because the deletion would mistake its map entries for an activation.</summary>
    async Task<VolumeInfo> EndAsync(JournalRecord.Begun operation, VolumeInfo top, VolumeInfo below)
    {
        await work.DeleteAsync(top);
        work.End(operation, OperationOutcome.Done);
        return work.Find(below.Name);
    }

    async Task<VolumeInfo> CommitAndRelinkAsync(
        JournalRecord.Begun operation, VolumeInfo top, VolumeInfo below, VolumeInfo? child, IProgress<double> progress, CancellationToken stop)
    {
        // If the child already names the lower volume, the commit is complete, and the disk may have been read that way since.
        if (child?.Slot?.Parent != below.Uuid)
        {
            var had = below.AllocatedBytes;
            below = await CommitDataAsync(operation, top, below, child, progress, stop);
            if (below.Tags.PartOf is not null)
            {
                await work.MarkPartAsync(below, null);
            }
            below = await FreeExcessAsync(below, had, top.Slot!.CapacityBytes, isLeaf: child is null, stop);
        }
        if (child is not null)
        {
            await work.SetParentAsync(work.Find(child.Name), below.Uuid);
        }
        return below;
    }

    async Task<VolumeInfo> CommitDataAsync(
        JournalRecord.Begun operation, VolumeInfo top, VolumeInfo below, VolumeInfo? child, IProgress<double> progress, CancellationToken stop)
    {
        var isMarked = below.Slot!.Legality != VolumeLegality.Legal;
        try
        {
            below = isMarked ? below : await MakeRoomAsync(top, below, stop);
            // A half-merged parent may need the resize too: a live merge raises the slot's capacity before QEMU resizes the image.
            if (below.Slot!.Format == VolumeFormat.Cow && (top.Slot!.CapacityBytes > below.Slot.CapacityBytes || below.Tags.PartOf is not null))
            {
                // Resize as a separate step, so that a failure occurs before the parent is marked ILLEGAL.
                await tool.ResizeAsync(work.Layer(below), top.Slot.CapacityBytes, work.MayWrite, stop);
            }
            if (!isMarked)
            {
                below = await work.WriteSlotAsync(below, slot => slot with { Legality = VolumeLegality.Illegal });
                isMarked = true;
            }
            await tool.CommitAsync([.. work.Chain(top).Select(work.Layer)], work.MayWrite, progress, stop);
            if (child is not null)
            {
                await tool.SetBackingAsync(work.Layer(work.Find(child.Name)), work.Layer(below), work.MayWrite, stop);
            }
            return below;
        }
        catch (Refusal why) when (work.MayWrite())
        {
            if (isMarked)
            {
                // Tag the parent as half merged before it is LEGAL again, or it could be mistaken for the intact snapshot.
                await work.MarkPartAsync(below, top.Uuid);
                await work.WriteSlotAsync(work.Find(below.Name), slot => slot with { Legality = VolumeLegality.Legal });
            }
            work.End(operation, OperationOutcome.Undone);
            throw isMarked ? RolledBack(top, below, why) : why;
        }
    }

    static Refusal RolledBack(VolumeInfo top, VolumeInfo below, Refusal why) => new(why.Code,
        $"{why.Message.TrimEnd('.')}. The merge was rolled back: volume {top.Name} has the same content as before and can be used. Its " +
        $"parent {below.Name} may already contain part of its data and can only be used through it. " +
        $"Fix the cause and merge again, or copy the disk into a single volume with 'spm volume create --from {top.Name}'.");

    /// <summary>Frees the extents that were allocated for the merge but not used. This is best effort: 'reduce' can do it later.</summary>
    async Task<VolumeInfo> FreeExcessAsync(VolumeInfo below, long had, long capacityBytes, bool isLeaf, CancellationToken stop)
    {
        var now = work.Find(below.Name);
        if (now.AllocatedBytes <= had || now.Slot!.Format == VolumeFormat.Raw)
        {
            return now;
        }
        try
        {
            var end = await tool.EndOffsetAsync(work.Layer(now), stop);
            var size = Math.Max(had, CowSizes.OptimalBytes(end, capacityBytes, isLeaf, policy.MinimumChunkBytes, work.ExtentBytes));
            if (size < now.AllocatedBytes)
            {
                await work.ReduceAsync(now, size);
            }
        }
        catch (Refusal) when (work.MayWrite())
        {
            // The volume keeps the extra space.
        }
        return work.Find(below.Name);
    }

    IDisposable Lock(VolumeInfo top, VolumeInfo below, VolumeInfo? child) => work.Locks.Take(All(top, below, child).Select(volume => volume.Uuid));

    static VolumeInfo[] All(VolumeInfo top, VolumeInfo below, VolumeInfo? child) => child is null ? [top, below] : [top, below, child];

    public static (VolumeInfo Below, VolumeInfo? Child) Check(ImageWork work, VolumeInfo top)
    {
        ImageWork.Alone(ImageWork.Usable(top, "cannot be merged"), "cannot be merged");
        if (top.Parent == Guid.Empty)
        {
            throw Refusal.Conflict($"volume {top.Name} cannot be merged: it has no parent.");
        }
        if (top.Slot!.Role == VolumeRole.Shared)
        {
            throw Refusal.Conflict($"volume {top.Name} is a template and cannot be merged.");
        }
        var children = work.ChildrenOf(top);
        if (children.Count > 1)
        {
            throw Refusal.Conflict(
                $"volume {top.Name} cannot be merged: it is the parent of {children.Count} volumes. " +
                "Merge or delete all but one of them first.");
        }
        var below = LiveMarks.Unmarked(work.Chain(top)[1], "cannot be a merge target");
        if (below.Slot is not { Legality: VolumeLegality.Legal } slot)
        {
            throw Refusal.Conflict(
                $"volume {top.Name} cannot be merged: its parent {below.Name} cannot be used: " +
                $"{string.Join("; ", below.Problems.Select(p => p.Text))}.");
        }
        if (slot.CapacityBytes > SizeIn(work, slot, top))
        {
            throw Refusal.Conflict(
                $"volume {top.Name} cannot be merged: its virtual size of {SizeText.Format(top.Slot.CapacityBytes)} is smaller than its " +
                "parent's, so the end of the parent's disk would reappear. Resize it first.");
        }
        if (slot.Role == VolumeRole.Shared)
        {
            throw Refusal.Conflict(
                $"volume {top.Name} cannot be merged: its parent {below.Name} is a template, which must not change. " +
                $"Create an independent copy with 'spm volume create --from {top.Name}' instead.");
        }
        if (work.ChildrenOf(below) is { Count: > 1 } others)
        {
            throw Refusal.Conflict(
                $"volume {top.Name} cannot be merged: {others.First(other => other.Uuid != top.Uuid).Name} has the same parent and would " +
                "see the change.");
        }
        // Check that the longest slot texts of steps 2 to 6 will fit.
        ImageWork.RefuseOverfull(top, "cannot be merged", now => now with { Legality = VolumeLegality.Illegal });
        ImageWork.RefuseOverfull(below,
            "cannot be a merge target", now => (now.MergedWith(top.Slot) with
            {
                Legality = VolumeLegality.Illegal, CapacityBytes = SizeIn(work, slot, top), Role = VolumeRole.Internal,
            }).WithNextGeneration());
        return (below, children.FirstOrDefault());
    }

    /// <summary>The size that a guest sees if the parent takes the volume's place.</summary>
    static long SizeIn(ImageWork work, VolumeSlot parent, VolumeInfo top) =>
        parent.Format == VolumeFormat.Raw ? work.RawBytes(top.Slot!.CapacityBytes) : top.Slot!.CapacityBytes;

    async Task<VolumeInfo> MakeRoomAsync(VolumeInfo top, VolumeInfo below, CancellationToken stop)
    {
        var capacity = Math.Max(top.Slot!.CapacityBytes, below.Slot!.CapacityBytes);
        if (below.Slot.Format == VolumeFormat.Raw)
        {
            var holeBytes = capacity - below.AllocatedBytes;
            if (holeBytes > 0 && work.Layer(below) is { Path: not null } file)
            {
                await MaintenanceSpace.RequireAsync(await work.SpaceAsync(), holeBytes,
                    () => tool.RawGrowthAsync(work.Layer(top), file, below.AllocatedBytes, stop), $"volume {top.Name} was not merged");
            }
            return capacity > below.Slot.CapacityBytes ? await work.GrowRawAsync(below, capacity) : below;
        }
        // Allocate only for the clusters that the parent lacks: overwritten ones need no space, and users merge in order to free space.
        var end = await tool.UnionEndAsync(work.Layer(top), work.Layer(below), capacity, stop);
        var needed = Math.Min(
            CowSizes.RoundUp(end, work.ExtentBytes), CowSizes.LimitBytes(CowSizes.MaximumBytes(capacity, work.ExtentBytes)));
        if (needed > below.AllocatedBytes)
        {
            await work.ExtendAsync(below, needed);
        }
        return work.Find(below.Name);
    }
}
