namespace OvirtSpm.Guests.Live;

/// <summary>
/// One operation on a running guest. Its flow updates it; any thread may read it, or request that it be cancelled or finished.
/// </summary>
sealed class GuestTask(TaskNote note, TaskNotes notes, TimeProvider clock)
{
    readonly TaskCompletionSource<TaskReply> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    readonly DateTimeOffset started = clock.GetUtcNow();
    long progressedTicks = clock.GetUtcNow().UtcTicks;
    volatile bool isCancelled, isFinished;

    public TaskNote Note { get; private set; } = note;

    public string Id => Note.Task;

    public string Noun => Note.Kind == "migrate" ? "migration" : Note.Kind;

    public ulong Operation { get; } = LiveMark.TryParseTask(note.Task, out _, out var operation) ? operation : throw new ArgumentException(
        "not a task id", nameof(note));

    /// <summary>
    /// The prefix of the nodes, jobs and exports that the task adds to QEMU. A dummy node with exactly this name identifies the QEMU
    /// process on which the task began.
    /// </summary>
    public string Name => $"spm-{Operation:x16}";

    /// <summary>
    /// The image UUIDs of the disks that the task may change, which cannot be attached while it runs. Empty for a backup, a migration or a
    /// resumed task.
    /// </summary>
    public IReadOnlyList<Guid> Images { get; init; } = [];

    /// <inheritdoc cref="TaskReply.Subject"/>
    public string? Subject { get; init; }

    public GuestProgress Status { get; set; } = new(note.Guest);

    public double Progress
    {
        get;
        set
        {
            if (Math.Min(value, 1) > field)
            {
                field = Math.Min(value, 1);
                progressedTicks = clock.GetUtcNow().UtcTicks;
            }
        }
    }

    /// <summary>The first error; later ones are ignored.</summary>
    public Refusal? Failure { get; set => field ??= value; }

    /// <summary>The task has paused its guest for good, because it found a wrong chain.</summary>
    public bool HasStoppedGuest { get; set; }

    /// <summary>Why the task keeps its guest paused; null if it does not, or only for the moment of a switch.</summary>
    public string? PauseCause => Note.MustContinue || HasStoppedGuest ? Status.Waits : null;

    public bool IsCancelled => isCancelled;

    public bool GivesUp => isCancelled || Failure is not null;

    /// <summary>The client has reported that it has read the whole backup or, for an arriving move, the outcome is final.</summary>
    public bool IsFinished => isFinished;

    /// <summary>Set once a backup has its exports.</summary>
    public BackupSocket? Socket { get; set; }

    /// <summary>The timestamp at which a client last polled the task.</summary>
    public long PolledAt { get; set; }

    /// <summary>The last stage beyond which the client has let the task go.</summary>
    public int Passed { get; set => field = Math.Max(field, value); }

    public Task<TaskReply> Ended => ended.Task;

    public void Cancel() => isCancelled = true;

    public void Finish() => isFinished = true;

    public void Waits(string? why) => Status = Status with { Waits = why };

    /// <exception cref="IOException">The state was not saved; the caller must not perform the step.</exception>
    public void Save(TaskNote next)
    {
        notes.Write(next);
        Note = next;
    }

    /// <summary>
    /// Records a step that has already happened. Write errors are ignored, so that a full disk cannot keep the task from finishing.
    /// </summary>
    public void SaveBestEffort(TaskNote next)
    {
        try
        {
            Save(next);
        }
        catch (IOException)
        {
            Note = next;
        }
    }

    public TaskReply Reply() => Ended.IsCompleted ? Ended.Result
        : new(Id, Note.Kind, $"{Note.Disks[0]}", isCancelled ? "cancelling" : "running", Math.Round(Progress, 4), CanCancel: true,
            Guest: Status) { Started = started, Progressed = new DateTimeOffset(progressedTicks, TimeSpan.Zero), Subject = Subject };

    public void End(VolumeReply? result, Refusal? why)
    {
        var last = Reply() with
        {
            CanCancel = false, Progressed = null, Ended = clock.GetUtcNow(), Guest = Status with { Waits = null, Exports = null },
        };
        // Pass on only these reasons. Clients retry on others, which is safe only before a task has started.
        var reason = why?.Reason is Defects.Reason or InternalSnapshots.Reason ? why.Reason : null;
        ended.SetResult(why is null ? last with { State = "done", Progress = 1, Result = result }
            : isCancelled && Failure is null ? last with { State = "cancelled" }
            : last with { State = "failed", Error = why.Message, Code = $"{why.Code}", Reason = reason });
    }
}
