using OvirtSpm.Formats.Journal;
using OvirtSpm.Guests.Live.Flows;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Guests.Live;

/// <summary>The tasks on the running guests of this node: one at a time for each guest.</summary>
/// <param name="isHere">Whether an address refers to this machine.</param>
/// <param name="onEnded">Called when a task has finished.</param>
sealed class GuestTasks(LiveHost host, AttachmentList attachments, Func<string, bool> isHere, Action<TaskReply> onEnded) : IGuestTasks
{
    const int Kept = 256;

    static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30), PauseTimeout = TimeSpan.FromSeconds(3);
    static readonly TimeSpan AdvanceWait = TimeSpan.FromSeconds(1);

    readonly OrderedDictionary<string, GuestTask> tasks = [];
    long ends;

    public MoveArrivals Arrivals { get; } = new(host);

    /// <summary>Whether the tasks that a node restart interrupted have been loaded.</summary>
    public bool IsReady { get; set; }

    /// <summary>Set when a request is blocked by a mark, so that recovery checks whether that mark still has a task.</summary>
    public bool HasMetMark { get; set; }

    public IReadOnlyList<GuestTask> Running => [.. All.Where(task => !task.Ended.IsCompleted)];

    /// <summary>The guests that a task has paused and cannot resume.</summary>
    public IEnumerable<WarningReply> Warnings =>
        from task in Running
        let cause = task.PauseCause
        where cause is not null && host.Guests.At(task.Note.Qmp).Watch?.State.RunStatus != "running"
        select new WarningReply(
            WarningReply.Bad, $"guest '{task.Note.Guest}' is paused by task {task.Id} ({task.Noun}), which waits: {cause.TrimEnd('.')}")
        {
            Code = ProblemCode.GuestPaused, Guest = task.Note.Guest,
        };

    /// <summary>The number of tasks that have finished.</summary>
    public long Ends => Interlocked.Read(ref ends);

    List<GuestTask> All
    {
        get
        {
            lock (tasks)
            {
                return [.. tasks.Values];
            }
        }
    }

    public async Task<TaskReply> BeginAsync(GuestWork asked)
    {
        RefuseUnready();
        bool IsOnThisHost(string url) =>
            Uri.TryCreate(url, UriKind.Absolute, out var address) && (address.Scheme == LocalSocket.Scheme || isHere(url));
        if (asked is GuestWork.Move { To: var to } && !IsOnThisHost(to))
        {
            throw Refusal.Invalid("the disk of a running guest can only move to a pool that has a node on the guest's host, "
                + $"'{host.Membership.Identity.Name}'. {to} is not on that host.");
        }
        var id = LiveMark.TaskOf(host.Id, RequestId.OperationOf(asked.Id ?? Guid.NewGuid()));
        try
        {
            return (All.Find(task => task.Id == id) ?? await StartAsync(asked, id)).Reply();
        }
        catch (Refusal marked) when (marked.Reason == LiveMarks.Busy)
        {
            HasMetMark = true;
            throw;
        }
        catch (QmpCommandException refused)
        {
            throw TaskRun.RefusalOf(refused);
        }
    }

    /// <summary>No task begins while the action runs.</summary>
    public void Exclusively(Action action)
    {
        lock (tasks)
        {
            action();
        }
    }

    public IReadOnlyList<TaskReply> List() => [.. All.Select(task => task.Reply())];

    public async Task<TaskReply> GetAsync(string task, TimeSpan wait)
    {
        var found = Find(task);
        found.PolledAt = host.Clock.GetTimestamp();
        await Task.WhenAny(found.Ended, host.PauseAsync(wait < LongestWait ? wait : LongestWait));
        return found.Reply();
    }

    public async Task<TaskReply> AdvanceAsync(string task, int stage)
    {
        var (found, began) = (Find(task), host.Clock.GetTimestamp());
        (found.Passed, found.PolledAt) = (stage, began);
        while (!found.Ended.IsCompleted && (found.Status.Stage ?? 0) <= stage && host.Clock.GetElapsedTime(began) < AdvanceWait)
        {
            await host.PauseAsync(GuestInstant.Poll);
        }
        return found.Reply();
    }

    public TaskReply Cancel(string task)
    {
        Find(task).Cancel();
        return Find(task).Reply();
    }

    public TaskReply Finish(string task)
    {
        (Find(task) is { Note.Kind: "backup" } backup ? backup : throw Refusal.Invalid(
            $"task {task} is not a backup: it completes automatically.")).Finish();
        return Find(task).Reply();
    }

    public BackupSocket SocketOf(string task) => Find(task).Socket is { Closed.IsCancellationRequested: false } socket ? socket
        : throw Refusal.Conflict($"task {task} is not a backup that can be read now. 'spm task show {Shell.Word(task)}' shows its state.");

    public async Task<ActivateVolumeReply> PrepareMigrationAsync(string reference)
    {
        var all = await host.Volumes.ReadAsync();
        var disk = SnapshotList.Top(VolumeLookup.Find(reference, all), all, "is not prepared for a migration");
        return await host.Hooks.ActivateAsync(disk.Name, host.Node(), _ => host.Find(disk.Uuid) is not null, () =>
            host.Volumes.StandByAsync(disk.Name), CancellationToken.None);
    }

    public async Task<PeerReply> AnswerAsync(PeerStep step)
    {
        RefuseUnready();
        var source = new MigrationSource(host, RefuseBusy);
        try
        {
            var doing = step switch
            {
                PeerStep.Receive asked => Arrivals.ReceiveAsync(asked),
                PeerStep.Keep asked => Arrivals.KeepAsync(asked.Task),
                PeerStep.Conclude asked => Arrivals.ConcludeAsync(asked.Task, asked.Moved),
                PeerStep.Look asked => source.QueryAsync(asked.Disks),
                PeerStep.Send asked => source.SendAsync(asked),
                PeerStep.Abort asked => source.AbortAsync(asked),
                PeerStep.Yield asked => source.YieldAsync(asked),
                _ => throw new InvalidOperationException("a closed set of steps"),
            };
            await doing;
            return doing is Task<PeerReply> reply ? await reply : new PeerReply();
        }
        catch (QmpCommandException refused)
        {
            throw TaskRun.RefusalOf(refused);
        }
    }

    /// <summary>Resumes an interrupted task, unless it is already running.</summary>
    /// <param name="endsBefore">
    /// The value of <see cref="Ends"/> before the task was found to be open. If it has changed, this task may have finished since.
    /// </param>
    public void Resume(TaskNote note, long endsBefore)
    {
        var task = new GuestTask(note, host.Notes, host.Clock);
        lock (tasks)
        {
            if (tasks.TryGetValue(note.Task, out var known) && (!known.Ended.IsCompleted || endsBefore != Ends))
            {
                return;
            }
            tasks[note.Task] = task;
        }
        host.Log.Info($"task {note.Task} ({note.Kind}) was interrupted and is resuming");
        _ = EndAsync(task, () => new TaskRun(host, task).SettleAsync());
    }

    /// <summary>Pauses the jobs that must not end while the node is stopped. A guest that does not respond is left as it is.</summary>
    public async Task PauseJobsAsync()
    {
        if (host.IsStopping)
        {
            return;
        }
        host.IsStopping = true;
        var pausing = Task.WhenAll(Running.Select(task => LiveFlow.Of(host, task).BeforeNodeStopsAsync()));
        await pausing.WaitAsync(PauseTimeout, host.Clock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    async Task<GuestTask> StartAsync(GuestWork asked, string id)
    {
        foreach (var disk in asked.Disks ?? [])
        {
            await ShortPrefixRule.CheckAsync(host.Node(), disk, onlyReads: asked is GuestWork.Backup);
        }
        var check = new WorkCheck(host);
        var ended = All.Where(task => task.Ended.IsCompleted).ToHashSet();
        var all = await host.Volumes.ReadAsync();
        var named = WorkCheck.Named(asked, all);
        bool IsSameWork(TaskNote note) => note.Kind == asked.Kind && asked switch
        {
            GuestWork.Merge => note.Disks[0] == named[0].Uuid,
            GuestWork.Migrate => note.Guest == asked.Guest,
            _ => false,
        };
        GuestTask? Same() => All.Except(ended).FirstOrDefault(task => task.Id == id || IsSameWork(task.Note));
        try
        {
            if (Same() is { } same)
            {
                return same;
            }
            var guest = await check.GuestAsync(asked, named, all);
            RefuseBusy(guest.Name);
            var disks = await check.DisksAsync(asked, guest, named, all);
            var subjects = asked is GuestWork.Merge ? named : disks.Select(disk => disk.Top);
            var note = new TaskNote(id, asked.Kind, guest.Name, guest.Asked.Qmp, [.. subjects.Select(volume => volume.Uuid)]);
            var task = new GuestTask(note, host.Notes, host.Clock)
            {
                Images = asked is GuestWork.Backup or GuestWork.Migrate ? [] : [.. disks.Select(disk => disk.Top.Slot!.Image)],
                Subject = SubjectOf(asked, subjects.First(), all),
            };
            lock (tasks)
            {
                // Also count tasks that have finished in the meantime, because they may have changed the disks that were just read.
                RefuseBusy(guest.Name, tasks.Values.Except(ended));
                RefuseMigrating(asked, note);
                tasks.Add(id, task);
            }
            _ = EndAsync(task, () => WithHooksAsync(asked, $"{task.Note.Disks[0]}", () => new TaskRun(host, task).RunAsync(asked, guest, disks)));
            return task;
        }
        catch (Refusal) when (Same() is { } same)
        {
            return same;
        }
    }

    Task<VolumeReply> WithHooksAsync(GuestWork asked, string volume, Func<Task<VolumeReply>> run)
    {
        VolumeChange? change = asked switch
        {
            GuestWork.Snapshot snapshot => new VolumeChange.CreateSnapshot(snapshot.Name),
            GuestWork.Merge => new VolumeChange.Merge(),
            GuestWork.Resize resize => new VolumeChange.Resize(resize.VirtualSizeBytes),
            _ => null,
        };
        return change is not null ? host.Hooks.AskAsync(change with { Volume = volume }, host.Node(), run, host.Ending)
            : asked is GuestWork.Move ? host.Hooks.MoveAsync(HookVerb.Departure, volume, null, host.Node(), run, host.Ending)
            : run();
    }

    async Task EndAsync(GuestTask task, Func<Task<VolumeReply>> run)
    {
        using var scope = new LogScope("task", task.Id);
        DiagnosticLog.Tasks.Debug($"{task.Noun} of guest '{task.Note.Guest}' started");
        (VolumeReply? Result, Refusal? Why) outcome;
        try
        {
            await Task.Yield();
            outcome = (await run(), null);
        }
        catch (Exception failed) when (!host.Ending.IsCancellationRequested)
        {
            var refusal = TaskRun.RefusalOf(failed, task);
            outcome = (null, task.Note.IsDone ? null : refusal);
        }
        lock (tasks)
        {
            Interlocked.Increment(ref ends);
            task.End(outcome.Result, outcome.Why);
            foreach (var old in tasks.Values.Where(other => other.Ended.IsCompleted && other != task).SkipLast(Kept).ToList())
            {
                tasks.Remove(old.Id);
            }
        }
        DiagnosticLog.Tasks.Debug($"{task.Noun} ended: {task.Reply().State}");
        onEnded(task.Reply());
    }

    static string? SubjectOf(GuestWork asked, VolumeInfo disk, IEnumerable<VolumeInfo> all)
    {
        var snapshot = (asked as GuestWork.Snapshot)?.Name ?? (asked as GuestWork.Merge)?.SnapshotName;
        return all.FirstOrDefault(volume => volume.Name == snapshot)?.Alias ?? TaskList.SubjectOf(disk.Alias, snapshot);
    }

    /// <summary>G4: QEMU learns of a migration only once its destination is ready, which may take seconds.</summary>
    void RefuseMigrating(GuestWork asked, TaskNote note)
    {
        var own = attachments.All.Where(one => one.Guest == note.Qmp || note.Disks.Contains(one.Volume));
        if (asked is not GuestWork.Migrate && own.Any(one => one is { Peer: not null, HasEnded: false }))
        {
            throw Refusal.Conflict($"guest '{note.Guest}' is being migrated. Wait for the migration to complete.");
        }
    }

    void RefuseBusy(string guest) => RefuseBusy(guest, Running);

    static void RefuseBusy(string guest, IEnumerable<GuestTask> among)
    {
        if (among.FirstOrDefault(task => task.Note.Guest == guest) is { } other)
        {
            throw new Refusal(RefusalCode.Conflict, $"guest '{guest}' is busy with a {other.Noun}. Try again after 'spm task wait {other.Id}'.") { Reason = LiveMarks.Busy };
        }
    }

    void RefuseUnready()
    {
        if (!IsReady || host.Ending.IsCancellationRequested)
        {
            throw Refusal.Unavailable("the guest's node is starting or stopping. Try again in a moment.");
        }
    }

    GuestTask Find(string id)
    {
        RefuseUnready();
        return All.Find(task => task.Id == id) ?? throw Refusal.NotFound(
            $"host '{host.Membership.Identity.Name}' has no task {id}. After a restart, a node knows only its unfinished tasks.");
    }
}
