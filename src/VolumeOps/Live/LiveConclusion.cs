using System.Globalization;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>G1, G2: completes an operation or takes it back. Its marks go last, so that each step may be interrupted and done again.</summary>
/// <remarks><code>
/// mark         with a verdict                                      without
/// overlay      the parent gets the snapshot's name                 deleted
/// commit       the parent takes its place; deleted                 stays; the parent is half merged
/// pull         it gets its grandparent; a snapshot is deleted      stays
/// departure    deleted                                             stays
/// arrival      stays                                               deleted
/// revert       the newer volumes are deleted                       deleted
/// </code></remarks>
sealed class LiveConclusion(ImageWork work, IVolumeImager imager, DecisionStore verdicts)
{
    public async Task EndAsync(ulong operation, LiveEnding how)
    {
        var formerTops = Marked(operation).Where(volume => volume.Mark!.Kind == LiveKind.Revert).SelectMany(top => work.Volumes.Where(volume => volume.Name == top.Mark!.Text));
        foreach (var volume in Involved(operation).Concat(formerTops))
        {
            // A write whose answer was an error may have landed.
            await work.RefreshAsync(volume);
        }
        var involved = Involved(operation);
        using var locked = work.Locks.Take(involved.Select(volume => volume.Uuid));
        List<Func<Task>> last = [];
        await using (how == LiveEnding.Abandoned ? await work.HoldAsync(involved) : null)
        {
            var marked = Marked(operation);
            var isDecided = marked.Count > 0 && await IsDecidedAsync(marked);
            foreach (var volume in marked)
            {
                last.Add(await ChangeAsync(volume, isDecided, how));
            }
        }
        // Without our holds, which a removal takes for a user's.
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

    /// <summary>Gives the parent of an overlay its name. Without a guest, the first such write is the verdict.</summary>
    public Task NameSnapshotAsync(VolumeInfo overlay) => work.WriteSlotAsync(work.Find($"{overlay.Parent}"), slot =>
        slot.AsSnapshot(overlay.Slot!.CreatedUnixSeconds) with { Description = SnapshotLabel.Describe(overlay.Slot, overlay.Mark!.Text), Role = VolumeRole.Internal });

    /// <summary>For the former top of a disk that is reverted, this write is the verdict.</summary>
    public Task GiveUpAsync(VolumeInfo layer, LiveMark mark) =>
        work.WriteSlotAsync(layer, slot => (mark with { Kind = LiveKind.Spare, Text = "" }).On(slot with { Description = "", Legality = VolumeLegality.Illegal }));

    List<VolumeInfo> Marked(ulong operation) => [.. work.Volumes.Where(volume => volume.Mark is { Kind: not LiveKind.Unknown } mark && mark.Operation == operation)];

    async Task<bool> IsDecidedAsync(List<VolumeInfo> marked) => marked[0].Mark is { Host: > 0 } mark
        ? await verdicts.HasAsync(mark.Host, mark.Operation)
        : marked.Exists(volume => volume.Mark!.Kind is LiveKind.Spare or LiveKind.Pull
            || work.Find(volume.Parent)?.Slot?.Description == SnapshotLabel.Describe(volume.Slot!, volume.Mark.Text));

    /// <returns>The step with which its mark goes.</returns>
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
                    await GiveUpAsync(layer, volume.Mark);
                }
                return KeepAsync;
            case (LiveKind.Commit, true):
                await CommitAsync(volume, how);
                return () => RemoveCommittedAsync(volume);
            case (LiveKind.Commit, false):
                await TakeBackCommitAsync(volume, how);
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
            case (LiveKind.Arrival or LiveKind.Departure, _) when volume.Mark.Text == LiveMark.WithSnapshots:
                await GiveUpSnapshotsAsync(volume);
                return () => DeleteAsync(volume);
            case (LiveKind.Spare, _):
                return () => Task.CompletedTask;
            default:
                return () => DeleteAsync(volume);
        }
    }

    /// <summary>Down to the first one that has another use. From the base up, so that a repetition finds the rest.</summary>
    async Task GiveUpSnapshotsAsync(VolumeInfo top)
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
            await GiveUpAsync(layer, top.Mark!);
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
        // The tag follows the slot by a second write.
        foreach (var child in work.Volumes.Where(child => child.Parent == upper.Uuid || child.Tags.Parent == upper.Uuid))
        {
            await work.NameParentAsync(child, upper.Parent);
        }
        // For whoever knows no marks.
        await work.WriteSlotAsync(upper, slot => slot with { Legality = VolumeLegality.Illegal });
        await DeleteAsync(upper);
    }

    async Task TakeBackCommitAsync(VolumeInfo upper, LiveEnding how)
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
        var parent = $"{upper.Parent}" == upper.Mark!.Text ? work.Find(upper.Mark.Text).Parent : upper.Parent;
        await NameInHeaderAsync(upper, parent, how);
        await work.NameParentAsync(upper, parent);
    }

    /// <summary>Templates stay, and so does whatever somebody else still reads.</summary>
    async Task DeletePulledAsync(VolumeInfo upper)
    {
        if (Guid.TryParse(upper.Mark!.Text, out var uuid) && work.Find(uuid) is { Slot: { Role: not VolumeRole.Shared } slot } lower && work.ChildrenOf(lower).Count == 0)
        {
            using var locked = work.Locks.Take([uuid]);
            var goes = (slot.IsSnapshot() || lower.Tags.PartOf is not null) && (await work.UsersAsync(lower)).Count == 0;
            await (goes ? DeleteAsync(lower) : new ImageLabels(work).ChildLeftAsync(uuid));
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
            // It would be refused next time, too, and the disk would stay marked.
            how = LiveEnding.Untouched;
        }
        if (how == LiveEnding.Untouched && FormerBytes(volume) is { } former)
        {
            await work.WriteSlotAsync(volume, slot => slot with { CapacityBytes = former });
        }
    }

    /// <summary>A QEMU that lives does it itself. One that died may have done it or not.</summary>
    Task NameInHeaderAsync(VolumeInfo volume, Guid parent, LiveEnding how) => how != LiveEnding.Abandoned ? Task.CompletedTask
        : imager.Content.NameParentAsync(work.Layer(volume), parent == Guid.Empty ? null : work.Layer(work.Find($"{parent}")), work.MayWrite, CancellationToken.None);

    async Task DeleteAsync(VolumeInfo volume)
    {
        await work.DeleteAsync(work.Find(volume.Name));
        await new ImageLabels(work).ChildLeftAsync(volume.Parent);
    }

    static long? FormerBytes(VolumeInfo marked) => long.TryParse(marked.Mark!.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes) ? bytes : null;
}
