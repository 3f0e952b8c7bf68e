using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>
/// Adds an empty overlay to each disk. The commit decision is recorded just before QEMU switches; until the switch, an overlay has the same
/// contents as its parent.
/// </summary>
sealed class SnapshotFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    /// <summary>The new tops, with their parents as they were before the SPM reduced them. A restart of the node loses them.</summary>
    readonly Dictionary<Guid, (Guid Parent, long FormerBytes)> headroom = [];

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var snapshot = (GuestWork.Snapshot)asked;
        var quiesce = Quiescence.Checked(snapshot.Quiesce);
        RefuseExclusive(disks);
        foreach (var disk in snapshot.Name == SnapshotLabel.Compaction ? disks : [])
        {
            await new CopyEstimate(Host, guest, disk).RequireCompactionAsync();
        }
        // Use the larger size: QEMU would accept a smaller overlay and shrink the guest's disk.
        var layers = disks.Select(disk => new NewLayer(disk.Top.Uuid, RequestId.OverlayOf(Work.Operation, disk.Top.Uuid),
            Math.Max(disk.Image.SizeBytes, disk.Top.Slot!.CapacityBytes))).ToList();
        Work.Save(Work.Note with { Result = layers[0].Volume });
        await Host.AskSpmAsync(Work, new LiveStep.Overlays(snapshot.Name, layers));

        List<(LiveDisk, DiskLayer)> overlays = [];
        using var grants = await guest.BeginGrantsAsync();
        foreach (var (disk, layer) in disks.Zip(layers))
        {
            guest.Readmit(disk);
            await Checkpoints.RemoveBrokenAsync(guest.Orders, disk.Image);
            // libvirt opens the overlay with the disk's cache mode, which on a socket need not be the one that a map requires.
            var route = guest.LibvirtDomain is not null && Host.Volumes.Present(disk.Top).IsSocket ? DataRoute.Socket : DataRoute.Default;
            var overlay = guest.Admit(await Host.Volumes.OpenAsync(layer.Volume, route));
            grants.Add(overlay);
            overlays.Add((disk, overlay));
        }
        var control = await guest.ControlAsync(Work);
        var take = await control.PrepareOverlaysAsync(Work, overlays);
        guest.Watch.PollNow();
        if (!Work.IsCancelled)
        {
            var instant = new GuestInstant(Host, Work, guest, control);
            await instant.RunAsync(asked.Instant, quiesce, take, last: () => Host.DecideAsync(Work, true));
            ReportForeignBitmaps(snapshot.Name == SnapshotLabel.Compaction ? [] : disks);
        }
    }

    void ReportForeignBitmaps(IEnumerable<LiveDisk> disks)
    {
        var bitmaps = disks.SelectMany(disk => disk.Image.Bitmaps).Where(bitmap => bitmap.IsPersistent && Checkpoint.Of(bitmap) is null);
        if (!Work.IsCancelled && bitmaps.FirstOrDefault() is { } foreign)
        {
            Work.Status = Work.Status with { Remark = $"The disk has the checkpoint '{PlainText.Line(foreign.Name)}' of another program. "
                + "libvirt cannot delete it while this snapshot exists, so that program's next full backup may fail." };
        }
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        var graph = await guest.GraphAsync();
        bool IsOpen(Guid volume) => guest.ChainWith(graph, volume) is not null;
        bool IsOnWrongDisk(VolumeInfo overlay) =>
            guest.ChainWith(graph, overlay.Uuid) is { } chain && guest.ImageIn(chain, overlay.Parent) is null && IsOpen(overlay.Parent);
        if (pool.Marked.FirstOrDefault(IsOnWrongDisk) is { } misplaced)
        {
            await guest.Orders.RunAsync("stop");
            Work.HasStoppedGuest = true;
            throw Refusal.Damaged($"volume {misplaced.Name} was attached on top of the wrong disk of guest '{guest.Name}' instead of its "
                + "parent, so the guest has been paused. Terminate it, revert to this snapshot, and correct its configuration.");
        }
        // If the disks were unplugged, neither overlays nor parents are in use, and the recorded commit decision applies.
        var areUnplugged = !pool.Marked.Any(overlay => IsOpen(overlay.Parent));
        var isTaken = pool.Marked.Any(overlay => IsOpen(overlay.Uuid)) || areUnplugged && await Host.IsDecidedAsync(Work);
        await (isTaken ? Host.DecideAsync(Work, true) : RetractAsync(guest));
        foreach (var overlay in pool.Marked)
        {
            if (!isTaken)
            {
                await guest.DropAsync(overlay.Uuid);
                await Host.Volumes.CloseAsync(overlay.Uuid);
                await Host.Volumes.SetUseAsync(overlay.Parent, LayerUse.Top);
                continue;
            }
            await Host.Volumes.SetUseAsync(overlay.Parent, LayerUse.Below);
            if (overlay.Mark!.Text != SnapshotLabel.Compaction && Host.Find(overlay.Parent) is { } parent)
            {
                headroom.TryAdd(overlay.Uuid, (overlay.Parent, parent.AllocatedBytes));
            }
            await Checkpoints.GatherAsync(guest.Orders, guest.ChainWith(graph, overlay.Uuid)?.Images ?? []);
        }
    }

    public override async Task AfterConclusionAsync()
    {
        foreach (var (top, (parent, formerBytes)) in headroom)
        {
            await PassHeadroomAsync(top, freedBytes: formerBytes - (Host.Find(parent)?.AllocatedBytes ?? formerBytes));
        }
    }

    /// <summary>R51: gives the new top what its parent has returned, so that the guest can write as much without an SPM.</summary>
    async Task PassHeadroomAsync(Guid top, long freedBytes)
    {
        if (freedBytes <= 0 || Host.Find(top) is not { } active)
        {
            return;
        }
        try
        {
            var bytes = Math.Min(freedBytes, GrowthPolicy.LargestHeadroomBytes((await Host.Volumes.SpaceAsync()).SpareBytes));
            await Host.Volumes.ExtendAsync(top, Math.Min(GrowthPolicy.Default.InitialBytes + bytes, active.MaximumBytes));
        }
        catch (Exception failed) when (failed is Refusal or IOException)
        {
            // The snapshot is complete, and the volume grows on demand.
            DiagnosticLog.Tasks.Debug($"volume {top} did not get the headroom of its parent: {failed.Message}");
        }
    }

    public override Task AbandonAsync(TaskVolumes pool)
    {
        // Without marks, the SPM has concluded the snapshot already, and no guest was looked for.
        if (Work.Note.IsDone && Work.Status.Frozen is null && pool.Marked.Count > 0)
        {
            Work.Status = Work.Status with { Remark =
                "the guest exited in the meantime: the snapshot may contain its state at the time of exit." };
        }
        return Task.CompletedTask;
    }
}
