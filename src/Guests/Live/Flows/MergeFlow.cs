namespace OvirtSpm.Guests.Live.Flows;

/// <summary>Merges two adjacent volumes: the upper is committed into the lower, or the lower is pulled into the upper.</summary>
sealed class MergeFlow(LiveHost host, GuestTask task) : CopyFlow(host, task)
{
    bool hasStartedHere;

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var (merge, disk) = ((GuestWork.Merge)asked, disks[0]);
        hasStartedHere = true;
        RefuseExclusive(disks);
        var depth = disk.Volumes.TakeWhile(volume => volume.Uuid != Work.Note.Disks[0]).Count();
        var upper = ImageWork.Expect(disk.Volumes[depth], merge.ExpectedGeneration);
        var obstacle = merge.Pull ? null : await CommitObstacleAsync(guest, disk, depth);
        if (obstacle is not null)
        {
            // Pull instead when deleting a snapshot or resuming a merge, where the direction makes no difference to the user.
            merge = merge.SnapshotName is not null || disk.Volumes[depth + 1].Tags.PartOf is not null
                ? merge with { Pull = true }
                : throw Refusal.Conflict($"volume {upper.Name} {obstacle}. Use --pull, or merge while no guest is running.");
        }
        if (merge.Pull && disk.Chain.Images[depth].HasSubclusters && await guest.Orders.VersionAsync() < new Version(8, 2))
        {
            throw Refusal.Unsupported($"volume {upper.Name} has subclusters, and QEMU before 8.2 can crash when it pulls into such a "
                + $"volume. {(obstacle is not null ? "Repeat the command while the guest is off." : "Omit --pull.")}");
        }
        // A commit writes the header of the volume above, too. The top is writable already.
        int[] changed = merge.Pull ? [depth] : [depth + 1, depth - 1];
        var reopened = Array.FindAll(changed, at => at > 0);
        RefuseDirtyLayers(disk, reopened);
        await RefuseInternalSnapshotsAsync(merge, disk, depth, isPullForced: obstacle is not null);
        // Skip the estimate for a resumed commit, which waits for space instead, and for a commit into a template, which the SPM refuses.
        if (disk.Volumes.ElementAtOrDefault(depth + 1) is { } parent
            && (merge.Pull || parent is { Tags.PartOf: null, Slot.Role: not VolumeRole.Shared }))
        {
            var (from, into) = merge.Pull ? (parent, upper) : (upper, parent);
            await new CopyEstimate(Host, guest, disk).RequireMergeAsync(from, into, merge.Pull);
        }
        Work.Save(Work.Note with { Result = merge.Pull ? upper.Uuid : upper.Parent, Ending = LiveEnding.Untouched });
        await Host.AskSpmAsync(Work, new LiveStep.Join(upper.Uuid, merge.Pull, DeletesSnapshot: merge.SnapshotName is not null));

        // Check for other users only now: once the mark is written, these volumes cannot be activated.
        var target = disk.Volumes[merge.Pull ? depth : depth + 1];
        var readers = SnapshotList.Above(target, await Host.Volumes.ReadAsync()).Prepend(target).Select(volume => volume.Uuid).Intersect(await Host.Volumes.DisksAsync());
        if (readers.Except([disk.Top.Uuid]).ToList() is [var reader, ..])
        {
            throw Refusal.Conflict(
                $"volume {reader} is active separately on this host and would be affected by the merge; deactivate it first.");
        }
        foreach (var written in reopened.Select(at => disk.Volumes[at]))
        {
            Host.Volumes.Reserve(written.Uuid, disk.Top.Uuid);
            await Host.Volumes.SetUseAsync(written.Uuid, LayerUse.Target);
        }
        var control = await guest.ControlAsync(Work);
        await Host.AwaitSwitchableAsync([disk.Top.Uuid]);
        Work.Save(Work.Note with { Ending = LiveEnding.Settled });
        try
        {
            await (merge.Pull ? control.PullAsync(Work, disk, depth, merge.BytesPerSecond) : control.CommitAsync(Work, disk, depth, merge.BytesPerSecond));
        }
        catch (QmpCommandException)
        {
            Work.SaveBestEffort(Work.Note with { Ending = LiveEnding.Untouched });
            throw;
        }
        Work.SaveBestEffort(Work.Note with { HasStarted = true });
        guest.Watch.PollNow();
    }

    /// <returns>Why the image at this depth cannot be committed, although its parent can be pulled; null if it can.</returns>
    static async Task<string?> CommitObstacleAsync(LiveGuest guest, LiveDisk disk, int depth)
    {
        if (disk.Chain.Images.ElementAtOrDefault(depth + 1) is not { } lower)
        {
            return null;
        }
        if (lower.SizeBytes < disk.Chain.Images[depth].SizeBytes && lower.Bitmaps.Any(bitmap => bitmap.IsInconsistent))
        {
            return "is larger than its parent, which QEMU cannot resize because a crash corrupted a checkpoint in it";
        }
        return depth == 0 && await guest.PivotObstacleAsync() is { } why ? $"cannot be committed, because {why}" : null;
    }

    async Task RefuseInternalSnapshotsAsync(GuestWork.Merge merge, LiveDisk disk, int depth, bool isPullForced)
    {
        // The SPM refuses a volume without a parent, and a commit into a template.
        if (disk.Volumes.ElementAtOrDefault(depth + 1) is not { } lower || (!merge.Pull && lower.Slot?.Role == VolumeRole.Shared))
        {
            return;
        }
        var snapshots = Snapshots(merge.DropInternalSnapshots);
        if (merge.SnapshotName is { } name)
        {
            snapshots = snapshots with { Command = InternalSnapshots.DeletionCommand(disk.Top, name, merge.Pull) };
        }
        if (merge.Pull)
        {
            var alternative = isPullForced ? "The merge keeps them while the guest is off." : "A merge without --pull keeps them.";
            await snapshots.RefusePullAsync(
                disk.Volumes[depth], lower, await Host.Volumes.ReadAsync(), deletesSnapshot: merge.SnapshotName is not null, alternative);
        }
        else if (!merge.IsResumed)
        {
            await snapshots.RefuseCommitAsync(disk.Volumes[depth]);
        }
    }

    /// <summary>QEMU repairs lazy refcounts when it opens an image for writing, but not when it reopens a backing image.</summary>
    static void RefuseDirtyLayers(LiveDisk disk, int[] depths)
    {
        if (depths.Where(depth => disk.Chain.Images.ElementAtOrDefault(depth) is { IsDirty: true }).ToList() is [var at, ..])
        {
            throw Refusal.Conflict($"volume {disk.Volumes[at].Name} has lazy refcounts and was not closed cleanly, so QEMU would "
                + "overwrite its data in a live merge. Repeat the command while the guest is off.");
        }
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        if (pool.Marked is not [var upper])
        {
            return;
        }
        if (!hasStartedHere)
        {
            // The node has restarted while the job ran.
            await guest.ReconnectAsync(SnapshotList.Above(upper, pool.All).Concat(SnapshotList.ChainOf(upper, pool.All)));
            await (Work.Note.Job is { } job ? guest.SetJobsPausedAsync(false, job) : Task.CompletedTask);
        }
        await FollowAsync(guest, upper);
        var pulls = upper.Mark!.Kind == LiveKind.Pull;
        var (stays, goes) = pulls ? (upper.Uuid, Guid.Parse(upper.Mark.Text)) : (upper.Parent, upper.Uuid);
        var graph = await guest.LayoutAsync();
        var chain = (pulls ? null : guest.ChainWith(graph, goes)) ?? guest.ChainWith(graph, stays);
        if (chain is not null && chain.Images.Any(image => guest.VolumeOf(image) is null))
        {
            throw Refusal.Conflict($"guest '{guest.Name}' has an image in its chain that is not active on this host. Stop the guest.");
        }
        // If the disk was unplugged, the recorded commit decision applies.
        var hasSwitched = chain is null ? await Host.IsDecidedAsync(Work) : guest.ImageIn(chain, goes) is null;
        if (!hasSwitched && Work.Note.HasStarted && !Work.IsCancelled)
        {
            Work.Failure = Refusal.Unavailable("QEMU's job stopped before the merge was complete.");
        }
        await ReconcileAsync(guest, upper, hasSwitched);
        if (hasSwitched)
        {
            await guest.DropAsync(goes);
            await Host.Volumes.CloseAsync(goes, pulls ? upper.Uuid : null);
        }
        else if (!pulls && Work.Note.Ending != LiveEnding.Untouched)
        {
            ReportPartialMerge(Work.GivesUp ? "Repeat the command to finish the merge." : "The merge resumes automatically.");
        }
        if (Work.Note.Job is not null && chain is not null)
        {
            await NameParentsAsync(guest, chain, pulls, stays);
        }
        foreach (var volume in LiveMarks.Involved(upper, pool.All).Where(volume => Host.Find(volume.Uuid) is { ReadOnly: false }))
        {
            var isTop = SnapshotList.Above(volume, pool.All).All(above => hasSwitched && above.Uuid == goes);
            await Host.Volumes.SetUseAsync(volume.Uuid, isTop ? LayerUse.Top : LayerUse.Below);
        }
    }

    /// <summary>libvirt's job ends by itself, and QEMU 7.2 crashes if it cannot write the header over NBD then.</summary>
    public override async Task BeforeNodeStopsAsync()
    {
        var usesNbd = Host.Find(Work.Note.Disks[0])?.Socket.EndsWith(".sock", StringComparison.Ordinal) == true;
        if (usesNbd && Work.Note.Job is { } job && await new GuestSearch(Host).OfAsync(Work, Work.Note.Disks) is { } guest)
        {
            await guest.SetJobsPausedAsync(true, job);
        }
    }

    public override Task AbandonAsync(TaskVolumes pool)
    {
        if (!Work.Note.IsDone && pool.Marked is [{ Mark.Kind: LiveKind.Commit }])
        {
            ReportPartialMerge("The merge resumes when a watched guest uses the disk again, or when you repeat the command.");
        }
        return Task.CompletedTask;
    }

    protected override ReserveWatch? WatchReserve(VolumeInfo marked) => marked.Mark!.Kind == LiveKind.Pull || Host.Volumes.AreFiles
        ? new(Host.Volumes.SpaceAsync, Host.Clock, mayNeedNothing: marked.Mark.Kind == LiveKind.Commit) : null;

    protected override bool IsTarget(LiveGuest guest, OpenImage image, VolumeInfo marked) => guest.VolumeOf(image) == (marked.Mark!.Kind == LiveKind.Pull ? marked.Uuid : marked.Parent);

    /// <summary>Restores the backing file names: libvirt writes host paths into the headers, but oVirt accepts only UUIDs.</summary>
    async Task NameParentsAsync(LiveGuest guest, OpenChain chain, bool pulls, Guid stays)
    {
        bool IsWritable(OpenImage open) => guest.VolumeOf(open) is { } volume && Host.Find(volume) is { ReadOnly: false };
        foreach (var (image, below) in chain.Images.Zip(chain.Images.Skip(1)).Where(pair => IsWritable(pair.First)))
        {
            var name = $"{guest.VolumeOf(below)}";
            var wasRewritten = guest.VolumeOf(pulls ? image : below) == stays;
            // change-backing-file also records the image's own format as its parent's, which is wrong for a raw parent.
            if (below.Format == "raw" && (!wasRewritten || await TryNameRawParentAsync(guest, image, below, name)))
            {
                continue;
            }
            await guest.Orders.TryAsync("change-backing-file", new { Device = chain.Root, ImageNodeName = image.Node, BackingFile = name });
        }
    }

    /// <summary>A stream down to the direct parent copies nothing. It only writes the parent's name and format into the header.</summary>
    async Task<bool> TryNameRawParentAsync(LiveGuest guest, OpenImage image, OpenImage parent, string name)
    {
        var stream = new { JobId = Work.Name, Device = image.Node, BaseNode = parent.Node, BackingFile = name };
        var hasStarted = await guest.Orders.TryAsync("block-stream", stream);
        while (hasStarted && (await guest.Orders.JobsAsync()).Any(job => job.Id == Work.Name))
        {
            await Host.PauseAsync(TimeSpan.FromMilliseconds(20));
        }
        return hasStarted;
    }

    void ReportPartialMerge(string next) => Work.Status = Work.Status with { Remark =
        $"The disk is intact, and its snapshot is partially merged. {next}" };
}
