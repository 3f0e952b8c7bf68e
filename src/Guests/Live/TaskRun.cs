using OvirtSpm.Guests.Live.Flows;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// Runs one task: starts its flow, then settles it, retrying until it is completed or rolled back. A restarted node only settles.
/// </summary>
sealed class TaskRun(LiveHost host, GuestTask task)
{
    static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50), LongestPause = TimeSpan.FromSeconds(1);

    readonly LiveFlow flow = LiveFlow.Of(host, task);
    bool hasLostGuest;

    public static Refusal RefusalOf(Exception failed, GuestTask? task = null) => failed switch
    {
        Refusal refusal => refusal,
        QmpCommandException => Refusal.Conflict($"{failed.Message}."),
        IOException => Refusal.Unavailable($"{failed.Message.TrimEnd('.')}."),
        _ => Defects.RefusalOf(failed, DiagnosticLog.Tasks, task is null ? "a guest task" : $"task {task.Id} ({task.Note.Kind})"),
    };

    public async Task<VolumeReply> RunAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        task.Save(task.Note);
        try
        {
            await guest.Orders.RunAsync("blockdev-add", new { Driver = "null-co", NodeName = task.Name, ReadOnly = true });
            foreach (var disk in asked is GuestWork.Migrate ? [] : disks)
            {
                await guest.ReconnectAsync(disk.Volumes);
                await Checkpoints.GatherAsync(guest.Orders, disk.Chain.Images);
            }
            await flow.StartAsync(asked, guest, disks);
        }
        catch (Exception failed) when (!host.Ending.IsCancellationRequested)
        {
            task.Failure = RefusalOf(failed, task);
        }
        return await SettleAsync();
    }

    /// <exception cref="Refusal">The task failed or was interrupted.</exception>
    public async Task<VolumeReply> SettleAsync()
    {
        for (var pause = FirstPause; ; pause = pause < LongestPause ? 2 * pause : pause)
        {
            try
            {
                await SettleOnceAsync();
                break;
            }
            catch (Exception later) when (!host.Ending.IsCancellationRequested)
            {
                Defects.Note(later, "settling a guest task");
                DiagnosticLog.Tasks.Debug($"not settled yet: {later.Message}");
                // The first two failures are not reported: they are expected while a QEMU is exiting.
                if (pause > 2 * FirstPause && (later is Refusal ? later.Message : $"{later.Message.TrimEnd('.')}.") is var why
                    && why != task.Status.Waits)
                {
                    task.Waits(why);
                    host.Log.Warn($"task {task.Id} ({task.Note.Kind}) is waiting: {why}");
                }
            }
            await host.PauseAsync(pause);
        }
        if (!task.Note.IsDone && task.Status.Remark is null && Outcome() is { } outcome)
        {
            task.Status = task.Status with { Remark = outcome };
        }
        return task.Note.IsDone ? await flow.ResultAsync()
            : throw task.Failure ?? Refusal.Unavailable(
                $"the {task.Noun} was interrupted because the guest or its node stopped, and is rolled back.");
    }

    /// <summary>Describes the outcome of a task whose QEMU has exited; the error itself reports only a closed connection.</summary>
    string? Outcome() => !hasLostGuest ? null : task.Note.Kind switch
    {
        "snapshot" => "The guest has exited. No snapshot was created, and the disk is intact.",
        "backup" => "The guest has exited. No backup was created, and the disk is intact.",
        "move" => "The guest has exited. The disk was not moved: it is intact in the source pool.",
        "resize" => "The guest has exited. The disk keeps its size.",
        _ => null,
    };

    async Task SettleOnceAsync()
    {
        host.Ending.ThrowIfCancellationRequested();
        await flow.UnblockAsync();
        var all = await host.Volumes.ReadAsync();
        var pool = new TaskVolumes([.. all.Where(volume => volume.Mark?.Task == task.Id)], all);
        var involved = pool.Marked.SelectMany(volume => LiveMarks.Involved(volume, all)).ToList();
        var disks = involved.Concat(all.Where(volume => task.Note.Disks.Contains(volume.Uuid)));
        var layers = disks.SelectMany(volume => SnapshotList.ChainOf(volume, all).Concat(SnapshotList.Above(volume, all))).ToList();
        host.RefusePostponed(layers);
        if (LibvirtAddress.DomainOf(task.Note.Qmp) is not null)
        {
            // After a restart of the node, the sockets are new. QEMU must be able to open them before its job continues.
            host.AdmitToSockets(layers.Union(pool.Marked));
        }
        var guest = await new GuestSearch(host).OfAsync(task, [.. involved.Select(volume => volume.Uuid)]);
        hasLostGuest = guest is null;
        if (guest is not null)
        {
            if (task.Note.HoldsInstant)
            {
                await new GuestInstant(host, task, guest, await guest.ControlAsync()).ResumeAsync();
            }
            if (task.Note.MustThaw)
            {
                await new Quiescence(host, task, (await guest.ControlAsync()).Agent).ThawAsync();
            }
            await flow.SettleAsync(guest, pool);
            guest.Watch.RefreshDisks();
        }
        var isDecided = await host.IsDecidedAsync(task);
        DiagnosticLog.Tasks.Debug($"settling: committed={isDecided} guestExited={hasLostGuest} markedVolumes={pool.Marked.Count}");
        if (isDecided)
        {
            task.SaveBestEffort(task.Note with { IsDone = true });
        }
        if (guest is null)
        {
            await DeactivateAsync(involved, all);
            await flow.AbandonAsync(pool);
        }
        if (isDecided || pool.Marked.Count > 0)
        {
            await host.AskSpmAsync(task, new LiveStep.End(guest is null ? LiveEnding.Abandoned : task.Note.Ending));
            if (isDecided)
            {
                await host.DecideAsync(task, false);
            }
        }
        if (guest is not null)
        {
            await guest.Orders.TryAsync("blockdev-del", new { NodeName = task.Name });
            await flow.AfterConclusionAsync();
        }
        await host.Settled(task.Note.Qmp);
        host.Notes.Remove(task.Id);
    }

    /// <summary>
    /// Deactivates the disks of a guest that has exited. Their chains are changing, so the next guest needs new QEMU options anyway.
    /// </summary>
    async Task DeactivateAsync(List<VolumeInfo> involved, IReadOnlyList<VolumeInfo> all)
    {
        var active = involved.SelectMany(volume => SnapshotList.Above(volume, all).Prepend(volume).Reverse()).DistinctBy(volume => volume.Uuid).Where(volume => host.Find(volume.Uuid) is not null).ToList();
        foreach (var volume in active)
        {
            if (await host.Volumes.IsOpenAsync(volume.Uuid))
            {
                throw Refusal.Conflict(
                    $"a program that this node does not watch has volume {volume.Name} open. Stop it, or watch it with 'spm guest watch'.");
            }
        }
        foreach (var volume in active.Where(volume => host.Find(volume.Uuid) is not null))
        {
            host.Ending.ThrowIfCancellationRequested();
            await host.Node().DeactivateAsync(volume.Name);
        }
    }
}
