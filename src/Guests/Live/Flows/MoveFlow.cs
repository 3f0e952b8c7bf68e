namespace OvirtSpm.Guests.Live.Flows;

/// <summary>Copies the snapshots of a disk to another domain and mirrors its top. The other node runs on the same host.</summary>
/// <remarks>
/// Each pool records its own commit decision, so that it can finish without the other. The target's is written first and retracted last: a
/// crash in between leaves two identical disks, never none.
/// </remarks>
sealed class MoveFlow(LiveHost host, GuestTask task) : CopyFlow(host, task)
{
    const long StepBytes = 1L << 30;

    /// <summary>The timeout for requests to the other node. It is short, because the guest's writes are held during one of them.</summary>
    static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(10);

    bool hasDisksHere = true;
    bool becomesThin;
    string? flattenedBecause;

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var (move, disk) = ((GuestWork.Move)asked, disks[0]);
        RefuseExclusive(disks);
        if (await guest.PivotObstacleAsync() is { } obstacle)
        {
            throw Refusal.Conflict($"the disk of a running guest cannot move, because {obstacle}. Move it while the guest is off.");
        }
        await OldIoThreads.RefuseMirrorUnderThrottleAsync(guest, disk);
        await using var other = new NodeClient(move.To, TimeSpan.FromMinutes(5), isForeign: true);
        var there = await other.StatusAsync();
        if (there.Domain == $"{Host.Membership.ControlArea.Uuid}" || there.HostId == 0)
        {
            throw there.HostId == 0 ? Refusal.Unsupported(
                "volumes cannot be moved to local storage: use 'spm volume backup', then 'spm volume restore' there.")
                : Refusal.Invalid($"{move.To} is a node of the pool that already has the volume.");
        }
        await Snapshots(move.DropInternalSnapshots)
            .RefuseRemovalAsync([disk.Top], "the disk was not moved", "A move keeps them while the guest is off.");
        var domain = await other.AskAsync(new GetDomainRequest());
        await new CopyEstimate(Host, guest, disk).RequireMoveAsync(MaintenanceSpace.Of(domain));
        await Host.AskSpmAsync(Work, new LiveStep.Departure(disk.Top.Uuid));
        // Until it was marked, the disk could still be renamed or protected.
        var marked = (await Host.Volumes.ReadAsync()).First(volume => volume.Uuid == disk.Top.Uuid);

        var peer = new MovePeer(move.To, LiveMark.TaskOf(there.HostId, Work.Operation));
        Work.Save(Work.Note with { Peer = peer });
        var keepsChain = disk.Volumes.Count > 1 && await CopyBelowAsync(move, disk, other);
        if (Work.IsCancelled)
        {
            return;
        }
        // The target rounds a raw disk up to its allocation unit, and a mirror needs the same size.
        var (slot, size) = (disk.Top.Slot!, disk.Image.SizeBytes);
        var isRaw = slot.Format == VolumeFormat.Raw && size % Math.Max(domain.ExtentSizeBytes, CowSizes.CapacityGranularityBytes) == 0;
        becomesThin = slot.Format == VolumeFormat.Raw && !isRaw;
        var arrival = new LiveStep.Arrival(
            disk.Top.Uuid, slot.Image, size, isRaw ? "raw" : "cow", marked.ImpliedDescription ?? (marked.Slot ?? slot).Description,
            keepsChain ? disk.Top.Parent : null);
        var target = await other.AskPeerAsync(new PeerStep.Receive(peer.Task, arrival, IsManaged: guest.LibvirtDomain is not null));
        Work.Save(Work.Note with { Peer = Work.Note.Peer! with { Path = target.Path, IsFile = target.IsFile } });
        if (keepsChain && target.Below?.Count != disk.Volumes.Count - 1)
        {
            throw Refusal.Conflict("the chain in the target domain differs from the guest's. Try again.");
        }
        DiskLayer[] layers =
        [
            new(disk.Top.Uuid, target.Path!, target.IsDevice, isRaw, ReadOnly: false) { IsFile = target.IsFile },
            .. disk.Volumes.Skip(1).Zip(target.Below ?? [], (volume, at) =>
                new DiskLayer(volume.Uuid, at.Path, at.IsDevice, volume.Slot!.Format == VolumeFormat.Raw, true)
                    { IsFile = at.IsFile, CapacityBytes = volume.Slot.CapacityBytes }),
        ];
        var control = await guest.ControlAsync(Work);
        using var grants = await guest.BeginGrantsAsync();
        Array.ForEach(layers, grants.Add);
        await control.MirrorAsync(Work, disk, [.. layers.Select(layer => guest.Admit(layer))], move.BytesPerSecond);
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        if (pool.Marked is [var source])
        {
            await FollowAsync(guest, source);
            var graph = await guest.GraphAsync();
            var hasSwitched = graph.Chains.Any(chain => IsTarget(guest, chain.Images[0], source)) || guest.ChainWith(graph, source.Uuid) is null && await Host.IsDecidedAsync(Work);
            await ReconcileAsync(guest, source, hasSwitched);
            var chain = SnapshotList.ChainOf(source, pool.All);
            await (hasSwitched ? LeaveAsync(guest, chain) : DropTargetAsync(guest, chain));
            await ConcludeAsync(hasSwitched);
        }
        else
        {
            // No volume is marked, as when the SPM has already acted on the commit decision while this node was down.
            await ContinueAsync(guest);
            await ConcludeAsync(Work.Note.IsDone || await Host.IsDecidedAsync(Work));
        }
        hasDisksHere = (await guest.GraphAsync()).Images.Any(image => !image.ReadOnly && guest.VolumeOf(image) is not null);
    }

    public override Task AbandonAsync(TaskVolumes pool) => ConcludeAsync(Work.Note.IsDone);

    /// <summary>
    /// Also hands the guest's watch to the other node once its last disk has moved, because a QMP socket serves only one client.
    /// </summary>
    public override async Task<VolumeReply> ResultAsync()
    {
        if (becomesThin)
        {
            Remark("The raw disk has become thin (qcow2): a raw volume on a LUN consists of whole extents, "
                + "and a running guest's disk must keep its size during a move.");
        }
        await using var other = Other();
        if (LibvirtAddress.DomainOf(Work.Note.Qmp) is null
            && Host.Guests.Watches().FirstOrDefault(one => one.Asked.Qmp == Work.Note.Qmp).Asked is { } watched
            && (await other.GuestsAsync()).All(known => known.Name != watched.Name))
        {
            if (hasDisksHere)
            {
                Remark($"The other node does not watch guest '{watched.Name}'. Move its other disks, too, or give that node a second QMP socket with 'spm guest watch'.");
            }
            else
            {
                await Host.Guests.ForgetAsync(watched.Name!);
                await other.WatchGuestAsync(watched);
            }
        }
        var moved = await other.AskAsync(new GetVolumeRequest($"{Work.Note.Disks[0]}"));
        if (moved.Parent is not null && await new SnapshotReplicas(Host, Work, other).NewestLeftAsync() is { } left)
        {
            Remark($"The layer '{left.Alias ?? left.Name}' was copied, and also stays in the source pool, because it is in use there. "
                + "Delete it in the source when nothing reads it any more.");
        }
        return moved;
    }

    protected override bool IsTarget(LiveGuest guest, OpenImage image, VolumeInfo marked) => image.Path == Work.Note.Peer?.Path || image.Node == $"{Work.Name}-0";

    protected override async Task DecideAsync()
    {
        await using var other = Other();
        Work.SaveBestEffort(Work.Note with { HasStarted = true });
        await other.AskPeerAsync(new PeerStep.Keep(Work.Note.Peer!.Task));
        await base.DecideAsync();
    }

    protected override ReserveWatch? WatchReserve(VolumeInfo marked) => Work.Note.Peer is not { IsFile: true } ? null : new(async () =>
    {
        await using var other = Other();
        return MaintenanceSpace.Of(await other.AskAsync(new GetDomainRequest()));
    }, Host.Clock);

    protected override async Task MakeRoomAsync()
    {
        await using var other = Other();
        try
        {
            var target = await other.AskAsync(new GetVolumeRequest($"{Work.Note.Disks[0]}"));
            // R45: the guest's discards are mirrored, so the copy can outgrow its nominal size.
            var most = target.AllocatedBytes < target.MaximumBytes ? target.MaximumBytes : target.AllocatedBytes + 1;
            var size = Math.Min(most, target.AllocatedBytes + StepBytes);
            await other.AskAsync(new ExtendVolumeRequest(size, HostId: null, Generation: null, Epoch: null) { Volume = target.Volume });
        }
        catch (Refusal)
        {
            // The task already reports that it is waiting for space, and the job may need less than was requested.
        }
    }

    /// <returns>False if the snapshots cannot be copied, so that the disk is flattened into one volume instead.</returns>
    async Task<bool> CopyBelowAsync(GuestWork.Move move, LiveDisk disk, NodeClient other)
    {
        try
        {
            await new SnapshotReplicas(Host, Work, other).CopyAsync(disk);
        }
        catch (Refusal why) when (why.Code == RefusalCode.Conflict && !move.NeedsSnapshots)
        {
            flattenedBecause = why.Message;
            return false;
        }
        catch (Refusal why) when (why is { Code: RefusalCode.Conflict, Reason: null })
        {
            throw Refusal.Conflict($"the disk was not moved: {why.Message} 'spm volume move' can move it without its snapshots.");
        }
        await Host.AskSpmAsync(Work, new LiveStep.Departure(disk.Top.Uuid, WithSnapshots: true));
        return true;
    }

    async Task DropTargetAsync(LiveGuest guest, IReadOnlyList<VolumeInfo> chain)
    {
        await guest.DropAsync(image => IsTarget(guest, image, chain[0]));
        foreach (var depth in Enumerable.Range(1, chain.Count - 1))
        {
            await guest.DropAsync(image => image.Node == $"{Work.Name}-{depth}");
        }
    }

    async Task LeaveAsync(LiveGuest guest, IReadOnlyList<VolumeInfo> chain)
    {
        foreach (var layer in chain)
        {
            await guest.DropAsync(layer.Uuid);
        }
        if (Host.Find(chain[0].Uuid) is not null)
        {
            await Host.Node().DeactivateAsync(chain[0].Name, force: true);
        }
        if (chain is [{ Mark.Text: "" }, { Slot.Role: not VolumeRole.Shared } snapshot, ..] && Work.Status.Remark is null)
        {
            Remark($"Its snapshots stay in the source pool; the newest is '{snapshot.Alias ?? snapshot.Name}'."
                + (flattenedBecause is null ? "" : $" They could not move: {flattenedBecause}"));
        }
    }

    /// <remarks>
    /// If the target pool may have a commit decision, notifying it must succeed; otherwise it could keep an outdated copy.
    /// </remarks>
    async Task ConcludeAsync(bool hasMoved)
    {
        if (Work.Note.Peer is not { } peer)
        {
            return;
        }
        await using var other = Other();
        try
        {
            await other.AskPeerAsync(new PeerStep.Conclude(peer.Task, hasMoved));
            if (!hasMoved)
            {
                await new SnapshotReplicas(Host, Work, other).DiscardAsync();
            }
            else if (LibvirtAddress.DomainOf(Work.Note.Qmp) is { } domain)
            {
                await HandOverAsync(other, domain);
            }
        }
        catch (Refusal away) when (!Work.Note.HasStarted)
        {
            Remark(
                $"The other pool was not notified ({away.Message.TrimEnd('.')}); it completes its part when no guest has the copy open.");
        }
    }

    async Task HandOverAsync(NodeClient other, Guid domain)
    {
        try
        {
            await other.FollowMoveAsync(new MovedDiskRequest($"{Work.Note.Disks[0]}", domain, Work.Note.Guest));
        }
        catch (Refusal absent) when (absent.Code == RefusalCode.NotFound)
        {
            Remark($"The other node does not watch the guest: {absent.Message}");
        }
    }

    void Remark(string sentence) => Work.Status = Work.Status with { Remark = $"{Work.Status.Remark} {sentence}".TrimStart() };

    NodeClient Other() => new(Work.Note.Peer?.Url ?? throw Refusal.Conflict(
        "this node no longer knows the target pool of the move."), PeerTimeout, isForeign: true);
}
