using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>H13: saves the disks of one guest, all at one instant.</summary>
/// <param name="catalog">Any catalog of the directory.</param>
sealed class GroupBackup(WorkflowContext context, BackupRequest request, BackupCatalog catalog, List<BackupDisk> disks) : IDisposable
{
    /// <summary>How long the node keeps a backup open after this command was killed.</summary>
    const int IdleSeconds = 30;

    readonly BackupFolder folder = new(context, request, catalog);
    readonly GuestBackup guests = new(context, request, disks);
    int runningParts;

    /// <summary>The plans of an automatic backup, by volume UUID.</summary>
    public Dictionary<string, BackupPlan> Plans { get; } = [];

    public List<SavedDisk> Saved { get; } = [];

    public List<(IReadOnlyList<BackupDisk> Disks, Exception Cause)> Failures { get; } = [];

    /// <summary>The user has named the disks of a manual backup, and gets all of them or none.</summary>
    bool IsIndivisible => request is { IsAutomatic: false, NamesDisks: true };

    /// <param name="isComplete">False if the guest may have disks in a domain that does not respond.</param>
    public async Task RunAsync(bool isComplete, IProgress<double> progress)
    {
        // Verifying the chains can take hours, so it comes before any disk is held.
        await PlanAsync();
        await RefreshAsync();
        List<BackupDisk> stopped = [];
        var left = await SaveSpreadGuestsAsync(progress);
        var parts = left.GroupBy(disk => (disk.Url, IsIndivisible ? null : disk.WatchedAs)).Select(part => part.ToList()).ToList();
        foreach (var part in parts)
        {
            await GuardAsync(part, () => RunningGuest.ChooseAsync(context, part[0].Url, WorkOf(part),
                live: running => SaveAloneAsync(part, running, progress),
                stopped: isActive => DeferAsync(part, isActive, stopped), part[0].Domain.On));
        }
        if (stopped is not [])
        {
            await GuardAsync(stopped, () => SaveStoppedAsync(stopped, progress));
        }
        if (Failures is [] && isComplete)
        {
            await GuardAsync(disks, WriteArchives);
        }
        else if (Saved is not [] && disks.Exists(disk => disk.Guests is not []))
        {
            context.Warn($"guest '{GuestName}' has no archive in {folder.Location}, because not all of its disks were saved");
        }
    }

    public void Dispose() => folder.Dispose();

    string GuestName => disks.SelectMany(disk => disk.Guests).FirstOrDefault()?.Name ?? disks[0].WatchedAs ?? disks[0].Name;

    Task WriteArchives()
    {
        guests.Write(folder.Location, catalog, Saved);
        return Task.CompletedTask;
    }

    async Task PlanAsync()
    {
        if (!request.IsAutomatic)
        {
            return;
        }
        var current = catalog.Reread(disks.ConvertAll(disk => disk.Top.Image));
        foreach (var disk in disks)
        {
            Plans[disk.Top.Volume] = await BackupPlan.ForAsync(disk.Top, current, request.FullEvery, request.VerifiesChains, context.Stop);
        }
    }

    /// <summary>A guest may have started or stopped since the run began. For one in a single domain, its task finds that out.</summary>
    async Task RefreshAsync()
    {
        var domains = disks.Select(disk => disk.Domain).DistinctBy(domain => domain.Node.Url).ToList();
        if (domains.Count < 2)
        {
            return;
        }
        Dictionary<string, DomainSurvey> current = [];
        foreach (var domain in domains)
        {
            current[domain.Node.Url] = await domain.RefreshAsync(context);
        }
        for (var at = 0; at < disks.Count; at++)
        {
            var now = current[disks[at].Url].Describe(disks[at].Top);
            disks[at] = disks[at] with { Domain = now.Domain, WatchedAs = now.WatchedAs };
        }
    }

    /// <summary>Saves each running guest that has disks in several domains.</summary>
    /// <returns>The other disks.</returns>
    async Task<List<BackupDisk>> SaveSpreadGuestsAsync(IProgress<double> progress)
    {
        List<BackupDisk> left = [.. disks];
        foreach (var watched in disks.Where(disk => disk is { IsLocal: false, WatchedAs: not null }).GroupBy(disk => disk.WatchedAs))
        {
            var parts = watched.GroupBy(disk => disk.Url).Select(part => part.ToList()).ToList();
            // A local disk has no checkpoints, so --since is refused for it later.
            var local = left.FindAll(disk => disk.IsLocal && request.Work.Since is null && watched.Any(disk.SharesGuestWith));
            if (parts.Count > 1 || local is not [])
            {
                List<BackupDisk> all = [.. watched, .. local];
                left.RemoveAll(all.Contains);
                await GuardAsync(all, () => SaveTogetherAsync(parts, local, progress));
            }
        }
        return left;
    }

    GuestWork.Backup WorkOf(List<BackupDisk> part)
    {
        var work = request.Work with { IdleSeconds = IdleSeconds, ReadsOnlyChanges = true };
        var isRunning = part[0].WatchedAs == work.Guest && part[0].IsWrittenHere;
        if (IsIndivisible || !request.IsAutomatic && isRunning)
        {
            return work;
        }
        var volumes = part.ConvertAll(disk => disk.Top.Volume);
        if (!request.IsAutomatic)
        {
            return work with { Guest = null, Disks = volumes };
        }
        var bases = volumes.Where(volume => Plans[volume].Checkpoint is not null)
            .ToDictionary(volume => volume, volume => Plans[volume].Checkpoint!.Manifest.Id);
        return work with { Guest = null, Disks = volumes, Bases = bases };
    }

    async Task GuardAsync(IReadOnlyList<BackupDisk> part, Func<Task> act)
    {
        try
        {
            await act();
        }
        catch (Exception failed) when (failed is Refusal or WorkCancelledException && !context.Stop.IsCancellationRequested)
        {
            folder.Discard();
            Failures.Add((part, failed));
        }
    }

    /// <param name="isActive">The SPM is about to refuse. Asking it here lets the refusal advise watching the guest.</param>
    async Task<bool> DeferAsync(List<BackupDisk> part, bool isActive, List<BackupDisk> stopped)
    {
        if (isActive)
        {
            await using var held = await HeldDisk.OpenAsync(context, part[0]);
        }
        stopped.AddRange(part);
        return false;
    }

    /// <summary>H13: the tasks fix the disks' content first. Their exports may appear only after they have staged all of that.</summary>
    async Task<DateTimeOffset> CaptureAsync()
    {
        var taken = context.Clock.GetUtcNow();
        if (runningParts++ == 0)
        {
            await guests.CaptureAsync();
        }
        return taken;
    }

    async Task<bool> SaveAloneAsync(List<BackupDisk> part, RunningGuest running, IProgress<double> progress)
    {
        var isSpread = disks.Exists(other => other.Url != part[0].Url && part.Exists(other.SharesGuestWith));
        if (isSpread && part[0].WatchedAs is null)
        {
            await running.CancelAsync();
            throw Refusal.Unavailable($"guest '{GuestName}' has just started, so its disks would not show one instant. Repeat the backup.");
        }
        // H13: the definition and the firmware state would come from the wrong host. And --all leaves the guest to its new one.
        if (TaskId.Parse(running.Reply.Task).Host != part[0].Domain.Status.HostId)
        {
            await running.CancelAsync();
            throw Refusal.Unavailable($"guest '{GuestName}' has moved to another host since the backup began. Repeat the backup.");
        }
        ReportQuiescing(await SaveRunningAsync(part, running, await CaptureAsync(), leader: null, progress));
        return true;
    }

    /// <param name="parts">The disks of one running guest, by shared domain.</param>
    /// <param name="local">Its disks on local storage.</param>
    async Task SaveTogetherAsync(List<List<BackupDisk>> parts, List<BackupDisk> local, IProgress<double> progress)
    {
        await using var snapshots = new LocalSnapshots(context, local);
        await using var instant = new SharedInstant(context) { WhilePaused = snapshots.TakeAsync };
        var tasks = await instant.TakeAsync([.. parts.Select(part => (part[0].Url, part[0].Domain.On, (GuestWork)WorkOf(part)))]);
        var turn = 0;
        // Polling keeps the tasks that wait for their turn from reaching their idle timeout.
        var waits = tasks.Select((task, at) => task.FollowAsync(null, context.Stop, _ => Volatile.Read(ref turn) >= at)).ToList();
        try
        {
            var taken = await CaptureAsync();
            for (; turn < parts.Count; Volatile.Write(ref turn, turn + 1))
            {
                await GuardAsync(parts[turn], async () =>
                {
                    await waits[turn];
                    await SaveRunningAsync(parts[turn], tasks[turn], taken, instant.Leader, progress);
                });
            }
            ReportQuiescing(instant.Leader!);
            if (local is not [])
            {
                var copy = new StoppedCopy(context, request, folder, Plans);
                await GuardAsync(local, async () => Publish(await copy.StageHeldAsync(snapshots, taken, instant.Leader!, progress)));
            }
        }
        finally
        {
            // After an interrupt, the waiting tasks are being cancelled.
            Volatile.Write(ref turn, context.Stop.IsCancellationRequested ? turn : parts.Count);
            await Task.WhenAny(Task.WhenAll(waits));
        }
    }

    /// <param name="leader">Says whether the guest was frozen, if another task has done that.</param>
    async Task<GuestProgress> SaveRunningAsync(
        List<BackupDisk> part, RunningGuest running, DateTimeOffset taken, GuestProgress? leader, IProgress<double> progress)
    {
        var task = await running.FollowAsync(progress, context.Stop, isEnough: now => now.Guest?.Exports is not null);
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(context.Stop);
        var following = KeepAliveAsync(running, giveUp);
        try
        {
            foreach (var export in task.Guest!.Exports!)
            {
                var source = new RunningExport(export, running.Node, task.Task, part[0].Domain);
                await StageRunningAsync(source, leader ?? task.Guest, taken, progress, giveUp.Token);
            }
            await running.Node.FinishBackupAsync(task.Task);
        }
        catch (Exception) when (!context.Stop.IsCancellationRequested)
        {
            await giveUp.CancelAsync();
            await Task.WhenAny(following);
            // If the node aborted the backup first, report its error instead: it has the cause.
            if (!following.IsFaulted)
            {
                throw;
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAny(following);
            throw;
        }
        await following;
        Saved.AddRange(folder.Publish());
        return task.Guest!;
    }

    /// <summary>Polling the task keeps it from reaching its idle timeout.</summary>
    static async Task KeepAliveAsync(RunningGuest running, CancellationTokenSource giveUp)
    {
        try
        {
            await running.FollowAsync(null, giveUp.Token);
        }
        catch (Refusal)
        {
            // A host that has died or hangs closes no connection, so the copy would wait for it.
            await giveUp.CancelAsync();
            throw;
        }
    }

    void ReportQuiescing(GuestProgress guest)
    {
        if (guest.AgentFailed)
        {
            context.Warn($"guest '{guest.Name}' was not quiesced, so its backup is only crash-consistent: {guest.WhyNotFrozen}");
        }
        else if (guest.Frozen == true)
        {
            context.Note($"guest '{guest.Name}' was quiesced for its backup");
        }
    }

    async Task StageRunningAsync(
        RunningExport source, GuestProgress guest, DateTimeOffset taken, IProgress<double> progress, CancellationToken stop)
    {
        var (export, domain) = (source.Disk, source.Domain);
        await using var node = context.Connect(domain.Node.Url);
        var volume = await node.AskAsync(new GetVolumeRequest(export.Volume), null, stop);
        var plan = request.IsAutomatic ? Plans[export.Volume] : null;
        var state = new DiskState(domain.Describe(volume), export, source.Task, taken, plan, plan?.Checkpoint) { Guest = guest };
        await folder.StageAsync(state, file =>
            request.CopyExport(source, () => folder.OpenBaseAsync(volume, export.Base), request.Writer, file, progress, stop));
    }

    async Task SaveStoppedAsync(List<BackupDisk> stopped, IProgress<double> progress)
    {
        if (request.Work.Since is not null)
        {
            throw Refusal.Conflict(
                $"only the QEMU of a watched guest tracks the changes to '{stopped[0].Name}'. Omit --since for a full backup.");
        }
        var copy = new StoppedCopy(context, request, folder, Plans)
        {
            IsIndivisible = IsIndivisible,
            WhenHeld = runningParts == 0 ? guests.CaptureAsync : null,
        };
        Publish(await copy.StageAsync(stopped, progress));
    }

    /// <summary>Publishes the disks that were read without QEMU.</summary>
    void Publish(List<(BackupDisk Disk, Refusal Cause)> failed)
    {
        Failures.AddRange(failed.Select(one => ((IReadOnlyList<BackupDisk>)[one.Disk], (Exception)one.Cause)));
        Saved.AddRange(folder.Publish());
        if (!request.IsAutomatic && Saved is not [])
        {
            context.Note("this backup was taken without a guest's QEMU, so later backups cannot refer to it with --since.");
        }
    }
}
