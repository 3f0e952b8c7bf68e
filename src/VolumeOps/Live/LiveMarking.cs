using OvirtSpm.Formats.Files;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>Creates a volume whose slot has a mark from the beginning. The caller has locked its parent.</summary>
delegate Task<VolumeInfo> CreateMarked(CreateVolumeRequest request, Func<VolumeSlot, VolumeSlot> amend);

/// <summary>
/// G1: starts live operations by marking volumes. A request is validated before its first mark, and a retry adds whatever is missing.
/// </summary>
sealed class LiveMarking(ImageWork work, CreateMarked create, MoveTarget arrivals)
{
    /// <param name="mark">Names the host and the operation.</param>
    public Task BeginAsync(LiveStep step, LiveMark mark) => step switch
    {
        LiveStep.Overlays asked => OverlaysAsync(
            asked, mark with { Kind = LiveKind.Overlay, Text = SnapshotList.Checked(asked.Name, "snapshot") }),
        LiveStep.Scratch asked => ScratchAsync(asked, mark with { Kind = LiveKind.Spare }),
        LiveStep.Arrival asked => ArrivalAsync(
            asked, mark with { Kind = LiveKind.Arrival, Text = asked.Parent is null ? "" : LiveMark.WithSnapshots }),
        LiveStep.Departure asked => DepartureAsync(
            asked.Volume, mark with { Kind = LiveKind.Departure, Text = asked.WithSnapshots ? LiveMark.WithSnapshots : "" }),
        LiveStep.Join asked => JoinAsync(asked, mark),
        LiveStep.Enlarge asked => EnlargeAsync(asked, mark with { Kind = LiveKind.Resize }),
        _ => throw new InvalidOperationException("a closed set of steps"),
    };

    /// <summary>Creates an empty, marked overlay that takes over the disk's description and type.</summary>
    public Task<VolumeInfo> OverlayAsync(NewLayer layer, VolumeInfo disk, LiveMark mark, IReadOnlyList<string>? devices = null) => create(
        new CreateVolumeRequest($"{layer.Volume}", null, layer.SizeBytes, "cow", null, Parent: $"{layer.Disk}") { Devices = devices },
        slot => mark.On(slot with { Description = disk.Slot!.Description, DiskType = disk.Slot.DiskType }));

    async Task OverlaysAsync(LiveStep.Overlays asked, LiveMark mark)
    {
        using var locked = work.Locks.Take(asked.Layers.Select(layer => layer.Disk));
        var missing = asked.Layers.Where(layer => work.Find(layer.Volume) is not { Tags.Initializing: false }).ToList();
        foreach (var layer in missing)
        {
            SnapshotList.CheckNew(await UsedAsync(layer.Disk, mark), work.Volumes, mark.Text);
        }
        await Task.WhenAll(missing.Select(layer => OverlayAsync(layer, work.Find($"{layer.Disk}"), mark, asked.Devices)));
    }

    async Task ScratchAsync(LiveStep.Scratch asked, LiveMark mark) => await Task.WhenAll(asked.Layers.Select(layer =>
        create(new CreateVolumeRequest($"{layer.Volume}", null, layer.SizeBytes, "cow", null) { Devices = asked.Devices }, mark.On)));

    async Task ArrivalAsync(LiveStep.Arrival asked, LiveMark mark)
    {
        if (work.Find(asked.Volume) is { Tags.Initializing: false } there && there.Mark != mark)
        {
            throw Refusal.Conflict(
                $"volume {asked.Volume} already exists in the other pool. " +
                "If an earlier move left it there, delete the copy that no guest has used since.");
        }
        var below = asked.Parent is { } parent ? work.Chain(work.Find($"{parent}")) : [];
        using var locked = work.Locks.Share(below.Select(layer => layer.Uuid));
        var snapshots = below.Where(layer => layer.Slot?.Role != VolumeRole.Shared).ToList();
        if (work.Find(asked.Volume) is not { Tags.Initializing: false })
        {
            await ClaimAsync(snapshots, mark with { Kind = LiveKind.Spare, Text = "" });
        }
        // A raw target needs no zeroing, because QEMU overwrites all of it.
        await create(
            new($"{asked.Volume}", $"{asked.Image}", asked.SizeBytes, asked.Format, null, NoZero: true, Parent: asked.Parent?.ToString())
                { Devices = asked.Devices },
            slot => mark.On(slot with { Description = asked.Description }));
        // The top volume's mark covers the snapshots from here on, so remove their own.
        foreach (var snapshot in snapshots)
        {
            await work.WriteSlotAsync(snapshot, LiveMark.Without);
        }
    }

    /// <summary>Makes copied snapshots usable. They are marked first, from the top down, so that an interruption deletes them.</summary>
    async Task ClaimAsync(List<VolumeInfo> snapshots, LiveMark spare)
    {
        if (snapshots.Find(layer => layer.Tags.MovedFrom is null && layer.Mark != spare) is { } other)
        {
            throw Refusal.Conflict($"volume {other.Name} of the target domain was not copied for this move. Nothing was changed.");
        }
        List<VolumeInfo> copies = [];
        foreach (var snapshot in snapshots.Where(layer => layer.Tags.MovedFrom is not null))
        {
            copies.Add(await MarkAsync(snapshot, spare.On));
        }
        await (copies is [] ? Task.CompletedTask : arrivals.SettleAsync(copies));
    }

    async Task DepartureAsync(Guid uuid, LiveMark mark)
    {
        using var locked = work.Locks.Take([uuid]);
        var disk = await UsedAsync(uuid, mark);
        if (disk.Mark?.Operation != mark.Operation)
        {
            ImageWork.NotFlat(disk, "cannot be moved");
            RefuseOverHalfMerged(SnapshotList.Top(disk, work.Volumes, "cannot be moved"));
            await DiskSeparation.OfCarriedAsync([disk], work);
        }
        if (disk.Mark != mark && disk.Mark?.Text != LiveMark.WithSnapshots)
        {
            await MarkAsync(disk, mark.On);
        }
    }

    async Task EnlargeAsync(LiveStep.Enlarge asked, LiveMark mark)
    {
        using var locked = work.Locks.Take([asked.Volume]);
        if (await UsedAsync(asked.Volume, mark) is var disk && disk.Mark?.Operation != mark.Operation)
        {
            ImageResize.Check(SnapshotList.Top(disk, work.Volumes, "cannot be resized"), asked.SizeBytes);
            var capacity = CowSizes.RoundCapacity(asked.SizeBytes);
            using var promised = ImageResize.Promise(work, disk, capacity);
            await MarkAsync(disk, slot => (mark with { Text = $"{slot.CapacityBytes}" }).On(slot with { CapacityBytes = capacity }).WithNextGeneration());
        }
    }

    async Task JoinAsync(LiveStep.Join asked, LiveMark mark)
    {
        using var locked = work.LockLeaving(work.Find($"{asked.Volume}"));
        var upper = await UsedAsync(asked.Volume, mark);
        var lower = work.Chain(upper).ElementAtOrDefault(1) ?? throw Refusal.Conflict(
            $"volume {upper.Name} cannot be merged: it has no parent.");
        VolumeSlot Prepared(VolumeSlot slot)
        {
            slot = asked.DeletesSnapshot && !slot.IsSnapshot() ? slot.AsSnapshot(upper.Slot!.CreatedUnixSeconds) : slot;
            // A commit raises the parent's capacity, because the SPM extends a volume only as far as its capacity allows.
            return asked.Pulls ? slot : slot.WithMerging(true) with { CapacityBytes = upper.Slot!.CapacityBytes };
        }
        if (upper.Mark?.Operation != mark.Operation)
        {
            CheckJoin(upper, lower, asked.Pulls);
            ImageWork.RefuseOverfull(lower, "cannot be a merge target", slot => Prepared(slot).WithPartOf(upper.Uuid));
            mark = asked.Pulls ? mark with { Kind = LiveKind.Pull, Text = lower.Name }
                : mark with { Kind = LiveKind.Commit, Text = lower.Tags.PartOf is null ? $"{lower.Slot!.CapacityBytes}" : "" };
            if (asked is { Pulls: true, DeletesSnapshot: false })
            {
                DiskSeparation.RequireRoomForPull(lower, upper, mark, work);
            }
            await MarkAsync(upper, mark.On);
        }
        if (Prepared(lower.Slot!) != lower.Slot)
        {
            lower = await work.WriteSlotAsync(lower, Prepared);
        }
        if (!asked.Pulls && lower.Tags.PartOf is null)
        {
            await work.MarkPartAsync(lower, upper.Uuid);
        }
    }

    public void CheckJoin(VolumeInfo upper, VolumeInfo lower, bool pulls)
    {
        ImageWork.Usable(lower, "cannot be merged");
        if (pulls)
        {
            ImageWork.Alone(ImageWork.Usable(upper, "cannot be merged"), "cannot be merged");
            RefuseOverHalfMerged(lower);
            if (lower.Slot!.Role != VolumeRole.Shared)
            {
                DiskProtection.Check(lower, "cannot be pulled into another volume");
            }
            return;
        }
        ImageMerge.Check(work, upper);
        if (lower.Slot is { Format: VolumeFormat.Raw } raw && raw.CapacityBytes < upper.Slot!.CapacityBytes)
        {
            throw Refusal.Conflict(
                $"volume {upper.Name} cannot be merged: its virtual size is larger than its raw parent. " +
                "Use --pull to copy the parent's data into it instead.");
        }
    }

    /// <summary>Refuses to remove a volume whose parent is half merged, and thus consistent only below that volume.</summary>
    void RefuseOverHalfMerged(VolumeInfo leaving)
    {
        if (work.Find(leaving.Parent) is { } parent)
        {
            ImageWork.Alone(parent, $"still needs {leaving.Name}");
        }
    }

    Task<VolumeInfo> MarkAsync(VolumeInfo volume, Func<VolumeSlot, VolumeSlot> change)
    {
        ImageWork.RefuseOverfull(volume, "cannot be changed", slot => change(slot).Longest());
        return work.WriteSlotAsync(volume, change);
    }

    /// <summary>
    /// Rereads a volume and requires it to be active on the mark's host, so that a delayed request cannot mark another host's disk.
    /// </summary>
    async Task<VolumeInfo> UsedAsync(Guid uuid, LiveMark mark)
    {
        var volume = work.Find($"{uuid}");
        await work.RefreshAsync(volume);
        return (await work.UsersAsync(volume)).Contains(mark.Host) ? work.Find($"{uuid}") : throw Refusal.Conflict(
            $"volume {uuid} is no longer active on host id {mark.Host}.");
    }
}
