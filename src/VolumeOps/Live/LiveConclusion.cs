using System.Globalization;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>
/// G1, G2: completes or rolls back a live operation. Its marks are removed last, so that any interrupted step can be repeated.
/// </summary>
/// <remarks>
/// <code>
/// mark         with a commit decision (verdict)                              without one
/// overlay      the parent gets the snapshot's name                           the volume is deleted
/// commit       the parent replaces the volume, which is deleted              the volume stays; the parent may be half merged
/// pull         the grandparent becomes the parent; a snapshot is deleted     the volume stays
/// departure    the volume is deleted                                         the volume stays
/// arrival      the volume stays                                              the volume is deleted
/// revert       the newer volumes are deleted                                 the volume is deleted
/// </code>
/// </remarks>
sealed class LiveConclusion(ImageWork work, IVolumeImager imager, DecisionStore decisions)
{
    /// <summary>The operations whose reduction is running, or has failed once. The caller serializes all conclusions.</summary>
    readonly HashSet<ulong> reducing = [];

    public async Task EndAsync(ulong operation, LiveEnding how)
    {
        var formerTops = Marked(operation).Where(volume => volume.Mark!.Kind == LiveKind.Revert).SelectMany(top => work.Volumes.Where(volume => volume.Name == top.Mark!.Text));
        foreach (var volume in Involved(operation).Concat(formerTops))
        {
            // Reread the slot, because a write that reported an error may have landed.
            await work.RefreshAsync(volume);
        }
        var involved = Involved(operation);
        using var locked = work.Locks.Take(involved.Select(volume => volume.Uuid));
        List<Func<Task>> last = [];
        List<VolumeInfo> readOnly;
        await using (how == LiveEnding.Abandoned && involved is not [] ? await work.HoldAsync(involved) : null)
        {
            var marked = Marked(operation);
            var isDecided = marked.Count > 0 && await IsDecidedAsync(marked);
            if (marked is [{ Mark.Host: > 0 } first, ..] && ChangesDisk(first.Mark.Kind, isDecided, how))
            {
                work.Remember(operation, first.Uuid);
            }
            foreach (var volume in marked)
            {
                last.Add(await ChangeAsync(volume, isDecided, how));
            }
            readOnly = involved.FindAll(volume => EndsAsParent(volume, isDecided));
        }
        await ReduceAsync(operation, readOnly, isHostWaiting: how != LiveEnding.Abandoned && Marked(operation) is [{ Mark.Host: > 0 }, ..]);
        // These steps run after the hold is released, because a deletion would mistake it for an activation.
        foreach (var step in last)
        {
            await step();
        }
        foreach (var spare in Marked(operation).OrderByDescending(volume => work.Chain(volume).Count).ToList())
        {
            await DeleteAsync(spare);
        }
    }

    public List<VolumeInfo> Involved(ulong operation) =>
        [.. Marked(operation).SelectMany(volume => LiveMarks.Involved(volume, work.Volumes)).DistinctBy(volume => volume.Uuid)];

    /// <summary>Labels an overlay's parent as the snapshot. For an offline snapshot, the first such write is the commit decision.</summary>
    public Task NameSnapshotAsync(VolumeInfo overlay) => work.WriteSlotAsync(work.Find($"{overlay.Parent}"), slot =>
        slot.AsSnapshot(overlay.Slot!.CreatedUnixSeconds) with { Description = SnapshotLabel.Describe(overlay.Slot, overlay.Mark!.Text), Role = VolumeRole.Internal });

    /// <summary>Marks a layer as spare, so that it is deleted. In a revert, this write to the former top is the commit decision.</summary>
    public Task MarkSpareAsync(VolumeInfo layer, LiveMark mark) =>
        work.WriteSlotAsync(layer, slot => (mark with { Kind = LiveKind.Spare, Text = "" }).On(slot with { Description = "", Legality = VolumeLegality.Illegal }));

    /// <summary>A resize has no commit decision: it takes effect unless QEMU has left the image untouched.</summary>
    static bool ChangesDisk(LiveKind kind, bool isDecided, LiveEnding how) =>
        kind == LiveKind.Resize ? how != LiveEnding.Untouched : isDecided && kind is LiveKind.Overlay or LiveKind.Commit or LiveKind.Pull;

    List<VolumeInfo> Marked(ulong operation) => [.. work.Volumes.Where(volume => volume.Mark is { Kind: not LiveKind.Unknown } mark && mark.Operation == operation)];

    /// <summary>R51: runs while the marks remain, so that the next SPM repeats an interrupted reduction.</summary>
    /// <remarks>
    /// A node that has died since its request repeats it after the restart, so the first failure is returned to it. The second is only
    /// logged, because unused space must not keep an operation open.
    /// </remarks>
    async Task ReduceAsync(ulong operation, List<VolumeInfo> readOnly, bool isHostWaiting)
    {
        Func<VolumeInfo, Task> reduce = isHostWaiting && reducing.Add(operation) ? work.ReduceReadOnlyAsync : work.TryReduceReadOnlyAsync;
        // Undoing a compaction merges into its snapshot, and must work when the copy has filled the pool up to the reserve.
        bool KeepsSpace(VolumeInfo layer) => SnapshotLabel.NameOf(work.Find(layer.Uuid) ?? layer) == SnapshotLabel.Compaction;
        await Task.WhenAll(readOnly.Where(layer => !KeepsSpace(layer)).Select(reduce));
        reducing.Remove(operation);
    }

    /// <summary>Whether an involved volume is a read-only layer once the operation is over.</summary>
    bool EndsAsParent(VolumeInfo volume, bool isDecided)
    {
        bool IsRemoved(VolumeInfo layer) =>
            (layer.Mark?.Kind, isDecided) is (LiveKind.Overlay, false) or (LiveKind.Commit, true) or (LiveKind.Spare, _);
        return !IsRemoved(volume) && work.ChildrenOf(volume).Any(child => !IsRemoved(child) || work.ChildrenOf(child).Count > 0);
    }

    async Task<bool> IsDecidedAsync(List<VolumeInfo> marked) => marked[0].Mark is { Host: > 0 } mark
        ? await decisions.HasAsync(mark.Host, mark.Operation)
        : marked.Exists(volume => volume.Mark!.Kind is LiveKind.Spare or LiveKind.Pull
            || work.Find(volume.Parent)?.Slot?.Description == SnapshotLabel.Describe(volume.Slot!, volume.Mark.Text));

    /// <returns>The final step, which removes the volume's mark or deletes the volume.</returns>
    async Task<Func<Task>> ChangeAsync(VolumeInfo volume, bool isDecided, LiveEnding how)
    {
        Task KeepAsync() => work.WriteSlotAsync(volume, LiveMark.Without);
        switch (volume.Mark!.Kind, isDecided)
        {
            case (LiveKind.Overlay, true):
                await NameSnapshotAsync(volume);
                return KeepAsync;
            case (LiveKind.Revert, true):
                foreach (var layer in work.Chain(work.Find(volume.Mark.Text)).TakeWhile(layer => layer.Uuid != volume.Parent))
                {
                    await MarkSpareAsync(layer, volume.Mark);
                }
                return KeepAsync;
            case (LiveKind.Commit, true):
                await CommitAsync(volume, how);
                return () => RemoveCommittedAsync(volume);
            case (LiveKind.Commit, false):
                await RollBackCommitAsync(volume, how);
                return KeepAsync;
            case (LiveKind.Pull, true):
                await PullAsync(volume, how);
                return async () =>
                {
                    await DeletePulledAsync(volume);
                    await KeepAsync();
                };
            case (LiveKind.Pull, false):
                await NameInHeaderAsync(volume, volume.Parent, how);
                return KeepAsync;
            case (LiveKind.Resize, _):
                await ResizeAsync(volume, how);
                return KeepAsync;
            case (LiveKind.Arrival, true) or (LiveKind.Departure, false):
                return KeepAsync;
            case (LiveKind.Arrival or LiveKind.Departure, _):
                if (volume.Mark.Text == LiveMark.WithSnapshots)
                {
                    await MarkSnapshotsSpareAsync(volume);
                }
                if (volume.Mark.Kind == LiveKind.Departure)
                {
                    await DiskSeparation.OfLeftBehindAsync([volume], work);
                }
                return () => DeleteAsync(volume);
            case (LiveKind.Spare, _):
                return () => Task.CompletedTask;
            default:
                return () => DeleteAsync(volume);
        }
    }

    /// <summary>
    /// Marks the snapshots as spare, down to the first that is shared or active. It writes from the base up, so that a retry finds the
    /// rest.
    /// </summary>
    async Task MarkSnapshotsSpareAsync(VolumeInfo top)
    {
        Stack<VolumeInfo> unused = [];
        foreach (var layer in SnapshotList.WithoutTemplate(work.Chain(top)).Skip(1).Where(layer => layer.Mark is null))
        {
            if (work.ChildrenOf(layer).Count > 1 || await work.UsersAsync(layer) is not [])
            {
                break;
            }
            unused.Push(layer);
        }
        using var locked = work.Locks.Take(unused.Select(layer => layer.Uuid));
        foreach (var layer in unused)
        {
            await MarkSpareAsync(layer, top.Mark!);
        }
    }

    async Task CommitAsync(VolumeInfo upper, LiveEnding how)
    {
        var lower = work.Find($"{upper.Parent}");
        if (lower.Tags.PartOf is not null)
        {
            await work.MarkPartAsync(lower, null);
        }
        if (lower.Slot!.IsMerging())
        {
            await work.WriteSlotAsync(lower, slot => slot.MergedWith(upper.Slot!).WithNextGeneration());
        }
        foreach (var child in work.ChildrenOf(upper))
        {
            await NameInHeaderAsync(child, lower.Uuid, how);
        }
    }

    async Task RemoveCommittedAsync(VolumeInfo upper)
    {
        // Match the tag as well: it is written after the slot, so an interrupted attempt may have left it stale.
        foreach (var child in work.Volumes.Where(child => child.Parent == upper.Uuid || child.Tags.Parent == upper.Uuid))
        {
            await work.SetParentAsync(child, upper.Parent);
        }
        // ILLEGAL keeps out programs that ignore marks.
        await work.WriteSlotAsync(upper, slot => slot with { Legality = VolumeLegality.Illegal });
        await DeleteAsync(upper);
    }

    async Task RollBackCommitAsync(VolumeInfo upper, LiveEnding how)
    {
        foreach (var child in work.ChildrenOf(upper))
        {
            await NameInHeaderAsync(child, upper.Uuid, how);
        }
        var lower = work.Find($"{upper.Parent}");
        if (how is LiveEnding.GivenUp or LiveEnding.Untouched)
        {
            var former = how == LiveEnding.Untouched ? FormerBytes(upper) : null;
            lower = await work.WriteSlotAsync(lower, slot => slot.WithMerging(false) with { CapacityBytes = former ?? slot.CapacityBytes });
            if (former is not null && lower.Tags.PartOf is not null)
            {
                await work.MarkPartAsync(lower, null);
            }
        }
    }

    async Task PullAsync(VolumeInfo upper, LiveEnding how)
    {
        var parent = upper.Parent;
        if ($"{parent}" == upper.Mark!.Text)
        {
            await DiskSeparation.AfterPullAsync(upper, work);
            parent = work.Find(upper.Mark.Text).Parent;
        }
        await NameInHeaderAsync(upper, parent, how);
        await work.SetParentAsync(upper, parent);
    }

    /// <summary>Deletes the snapshot that was pulled, unless it is a template, has other children, or is still active.</summary>
    async Task DeletePulledAsync(VolumeInfo upper)
    {
        if (Guid.TryParse(upper.Mark!.Text, out var uuid) && work.Find(uuid) is { Slot: { Role: not VolumeRole.Shared } slot } lower && work.ChildrenOf(lower).Count == 0)
        {
            using var locked = work.Locks.Take([uuid]);
            var isObsolete = (slot.IsSnapshot() || lower.Tags.PartOf is not null) && (await work.UsersAsync(lower)).Count == 0;
            await (isObsolete ? DeleteAsync(lower) : new ImageLabels(work).ChildLeftAsync(uuid));
        }
    }

    async Task ResizeAsync(VolumeInfo volume, LiveEnding how)
    {
        try
        {
            if (how == LiveEnding.Abandoned)
            {
                await imager.Content.ResizeAsync(work.Layer(volume), volume.Slot!.CapacityBytes, work.MayWrite, CancellationToken.None);
            }
        }
        catch (Refusal) when (work.MayWrite())
        {
            // A retry would fail too, and the disk would stay marked forever.
            how = LiveEnding.Untouched;
        }
        if (how == LiveEnding.Untouched && FormerBytes(volume) is { } former)
        {
            await work.WriteSlotAsync(volume, slot => slot with { CapacityBytes = former });
        }
    }

    /// <summary>Sets the backing file name if QEMU has died, and so may not have set it. A running QEMU does that itself.</summary>
    Task NameInHeaderAsync(VolumeInfo volume, Guid parent, LiveEnding how) => how != LiveEnding.Abandoned ? Task.CompletedTask
        : imager.Content.SetBackingAsync(
            work.Layer(volume), parent == Guid.Empty ? null : work.Layer(work.Find($"{parent}")), work.MayWrite, CancellationToken.None);

    async Task DeleteAsync(VolumeInfo volume)
    {
        await work.DeleteAsync(work.Find(volume.Name));
        await new ImageLabels(work).ChildLeftAsync(volume.Parent);
    }

    static long? FormerBytes(VolumeInfo marked) => long.TryParse(marked.Mark!.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes) ? bytes : null;
}
