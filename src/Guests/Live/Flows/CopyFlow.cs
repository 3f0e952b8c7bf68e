using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>The base of flows in which a block job copies a disk and the guest then switches to the copy.</summary>
/// <remarks>
/// G2: source and target are identical only while the guest's writes are held, which is true in the job state "pending" but not in "ready".
/// libvirt's jobs do not stop in "pending", so a libvirt guest is paused until the job has caught up, the commit decision is recorded, and
/// QEMU has switched.
/// </remarks>
abstract class CopyFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(50), Fast = TimeSpan.FromMilliseconds(1), ResumeAfter = TimeSpan.FromMilliseconds(500);

    bool isCompleting;
    long? writesWaitSince;
    ReserveWatch? reserve;

    protected abstract bool IsTarget(LiveGuest guest, OpenImage image, VolumeInfo marked);

    /// <summary>Records the commit decision. The target must be complete and flushed.</summary>
    protected virtual Task DecideAsync() => Host.DecideAsync(Work, true);

    /// <summary>Extends a target that no guest watch extends.</summary>
    protected virtual Task MakeRoomAsync() => Task.CompletedTask;

    /// <summary>
    /// R46: returns the watch that pauses the job at the pool's reserve, or null if the SPM stops the job by refusing to extend its target.
    /// </summary>
    protected abstract ReserveWatch? WatchReserve(VolumeInfo marked);

    /// <summary>R63: a block job copies only the present content of an image.</summary>
    protected InternalSnapshots Snapshots(bool? isDropConfirmed) => new(async volume =>
    {
        using var image = Host.Volumes.OpenImage(volume.Uuid);
        return await Qcow2SnapshotNames.ReadAsync(image);
    }, isDropConfirmed == true);

    /// <summary>Drives the task's block job until it is gone from QEMU.</summary>
    protected async Task FollowAsync(LiveGuest guest, VolumeInfo marked)
    {
        var control = await guest.ControlAsync(Work);
        reserve ??= WatchReserve(marked);
        while ((await guest.Orders.JobsAsync()).FirstOrDefault(job => job.Id.StartsWith(Work.Note.Job ?? Work.Name, StringComparison.Ordinal)) is { } job)
        {
            Work.Progress = job.TotalBytes > 0 ? 0.99 * job.DoneBytes / job.TotalBytes : 0;
            await Host.PauseAsync(await StepAsync(guest, control, job, marked));
        }
        if (Work.Note.Qmp.Length == 0 && await guest.Orders.JobsAsync() is [var unknown, ..])
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is running the job '{unknown.Id}', which may belong to this task. Cancel it.");
        }
    }

    /// <summary>
    /// After the job is gone, makes the commit decision match the chain that the guest uses, and resumes the guest if this task paused it.
    /// </summary>
    protected async Task ReconcileAsync(LiveGuest guest, VolumeInfo marked, bool hasSwitched)
    {
        if (!hasSwitched)
        {
            await RetractAsync(guest);
            if (Work.GivesUp && Work.Note.Ending == LiveEnding.Settled)
            {
                Work.SaveBestEffort(Work.Note with { Ending = LiveEnding.GivenUp });
            }
        }
        else if (!await Host.IsDecidedAsync(Work))
        {
            await guest.Orders.FlushAsync(TargetOf(guest, await guest.LayoutAsync(), marked).Node);
            await DecideAsync();
        }
        await ContinueAsync(guest);
    }

    protected async Task ContinueAsync(LiveGuest guest)
    {
        if (Work.Note.MustContinue && await guest.Orders.RunStatusAsync() == "paused")
        {
            await ResumeGuestAsync(guest);
            ReportPause();
        }
        Work.SaveBestEffort(Work.Note with { MustContinue = false });
    }

    async Task ResumeGuestAsync(LiveGuest guest)
    {
        try
        {
            await (await guest.ControlAsync(Work)).SetRunningAsync(true);
        }
        catch (Refusal refused)
        {
            throw Refusal.Conflict($"the guest cannot be resumed: {refused.Message.TrimEnd('.')}. "
                + "If that lasts, stop the guest and start it again; its disk is intact.");
        }
    }

    /// <returns>The delay before the next poll.</returns>
    async Task<TimeSpan> StepAsync(LiveGuest guest, IGuestControl control, BlockJob job, VolumeInfo marked)
    {
        switch (job.Status)
        {
            case "paused" or "standby" when Host.IsStopping:
                return Slow;
            case "concluded" when control.WaitsForDecision:
                if (job.Error is { } error && !Work.IsCancelled)
                {
                    Work.Failure = Refusal.Unavailable($"QEMU's job failed: {error}.");
                }
                await guest.Orders.RunAsync("job-dismiss", new { job.Id });
                return TimeSpan.Zero;
            case "pending" when control.WaitsForDecision:
                await SwitchAsync(guest, control, job, marked);
                return TimeSpan.Zero;
            case "concluded" or "pending" or "waiting" or "aborting":
                return Fast;
            case var _ when Work.GivesUp:
                await RetractAsync(guest);
                // libvirt cannot cancel a paused job.
                await (job.Status == "paused" && !control.WaitsForDecision ? ResumeAsync(guest, job) : Task.CompletedTask);
                await control.CancelAsync(job);
                return Slow;
            case "running" or "paused" when reserve is not null && await reserve.ShortageAsync() is { } shortage:
                await (job.Status == "running" ? guest.Orders.TryAsync("job-pause", new { job.Id }) : Task.CompletedTask);
                Work.Waits($"the copy is out of space, and the guest keeps running: {shortage} You can also cancel the task.");
                return job.Status == "running" ? Slow : ResumeAfter;
            case "paused" or "standby" when reserve is not null && job.IoStatus == "ok":
                await ResumeAsync(guest, job);
                return Slow;
            case "paused" or "standby" when job.IoStatus != "ok":
                Work.Waits(job.IoStatus == "nospace"
                    ? "the copy is out of space. The guest keeps running. Free up space in the pool, or cancel the task."
                    : "the copy hit a read or write error and is being retried.");
                await (job.IoStatus == "nospace" ? MakeRoomAsync() : Task.CompletedTask);
                guest.Watch.PollNow();
                await Host.PauseAsync(ResumeAfter);
                await ResumeAsync(guest, job);
                return ResumeAfter;
            case "ready" when isCompleting:
                writesWaitSince = Host.Clock.GetTimestamp();
                return Fast;
            case "ready":
                Work.Waits(Host.WhyNoSwitch([marked.Uuid, marked.Parent]));
                return Work.Status.Waits is null ? await CompleteAsync(guest, control, job, marked) : Slow;
            default:
                Work.Waits(null);
                return Slow;
        }
    }

    static async Task ResumeAsync(LiveGuest guest, BlockJob job) =>
        await guest.Orders.TryAsync("job-resume", new { job.Id });

    async Task<TimeSpan> CompleteAsync(LiveGuest guest, IGuestControl control, BlockJob job, VolumeInfo marked)
    {
        var graph = await guest.GraphAsync();
        await Checkpoints.HandOverAsync(guest.Orders, graph.Images.First(image => guest.VolumeOf(image) == marked.Uuid), TargetOf(guest, graph, marked));
        // Lift the speed limit, because the guest waits while the rest is copied.
        await guest.Orders.TryAsync("block-job-set-speed", new { Device = job.Id, Speed = 0 });
        writesWaitSince = Host.Clock.GetTimestamp();
        if (!control.WaitsForDecision)
        {
            Work.Save(Work.Note with { MustContinue = Work.Note.MustContinue || await guest.Orders.RunStatusAsync() == "running" });
            await control.SetRunningAsync(false);
            if (!await CatchUpAsync(guest, job, TargetOf(guest, graph, marked)) || !await ConfirmAsync(guest, marked))
            {
                return Fast;
            }
        }
        try
        {
            await control.CompleteAsync(job);
            isCompleting = true;
        }
        catch (Refusal refused)
        {
            Work.Failure = refused;
        }
        return Fast;
    }

    /// <summary>
    /// With the guest paused, waits until the job has nothing left to copy, both before and after a flush that drains its writes.
    /// </summary>
    /// <returns>False if the job is no longer ready, the task is giving up, or the guest was resumed.</returns>
    async Task<bool> CatchUpAsync(LiveGuest guest, BlockJob job, OpenImage target)
    {
        for (var idle = 0; idle < 2; await Host.PauseAsync(Fast))
        {
            if (idle == 1)
            {
                await guest.Orders.FlushAsync(target.Node);
            }
            var left = (await guest.GraphAsync()).UncopiedBytes;
            var current = (await guest.Orders.JobsAsync()).FirstOrDefault(one => one.Id == job.Id);
            if (current is not { Status: "ready" or "standby" } now || Work.GivesUp || await guest.Orders.RunStatusAsync() == "running")
            {
                return false;
            }
            var isCaughtUp = left == 0 && now is { IsBusy: false, Status: "ready" } && now.DoneBytes == now.TotalBytes;
            idle = isCaughtUp ? idle + 1 : 0;
        }
        return true;
    }

    /// <returns>True if the target was flushed and the commit decision was recorded.</returns>
    async Task<bool> ConfirmAsync(LiveGuest guest, VolumeInfo marked)
    {
        try
        {
            await guest.Orders.FlushAsync(TargetOf(guest, await guest.LayoutAsync(), marked).Node);
            await DecideAsync();
            return true;
        }
        catch (Exception refused) when (refused is QmpCommandException or Refusal)
        {
            Work.Failure = Refusal.Unavailable($"the copy cannot be confirmed: {refused.Message.TrimEnd('.')}.");
            return false;
        }
    }

    async Task SwitchAsync(LiveGuest guest, IGuestControl control, BlockJob job, VolumeInfo marked)
    {
        if (Work.GivesUp || !await ConfirmAsync(guest, marked))
        {
            // Retract the commit decision: even a write that failed may have reached the storage.
            await Host.DecideAsync(Work, false);
            await control.CancelAsync(job);
            return;
        }
        await guest.Orders.TryAsync("job-finalize", new { job.Id });
        ReportPause();
    }

    OpenImage TargetOf(LiveGuest guest, BlockGraph graph, VolumeInfo marked) => graph.Images.FirstOrDefault(image => IsTarget(guest, image, marked))
        ?? throw Refusal.Conflict($"the target of the copy is no longer active for guest '{guest.Name}'.");

    void ReportPause() => Work.Status = Work.Status with
    {
        PauseMilliseconds = writesWaitSince is { } since ? Math.Round(Host.Clock.GetElapsedTime(since).TotalMilliseconds, 1) : null,
    };
}
