namespace OvirtSpm.Guests.Live;

/// <summary>One piece of work on a running guest. One flow changes it; anybody may read it, and ask for its end.</summary>
sealed class GuestTask(TaskNote note, TaskNotes notes)
{
    readonly TaskCompletionSource<TaskReply> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile bool isCancelled, isFinished;

    public TaskNote Note { get; private set; } = note;

    public string Id => Note.Task;

    public string Noun => Note.Kind == "migrate" ? "migration" : Note.Kind;

    public ulong Operation { get; } = LiveMark.TryParseTask(note.Task, out _, out var operation) ? operation : throw new ArgumentException(
        "not a task id", nameof(note));

    /// <summary>How everything is called that it adds to QEMU. A node of just this name shows that a QEMU is the one with which it began.</summary>
    public string Name => $"spm-{Operation:x16}";

    /// <summary>The images of the disks that it deactivates if their guest ends.</summary>
    public IReadOnlyList<Guid> Images { get; init; } = [];

    public GuestProgress Told { get; set; } = new(note.Guest);

    public double Progress { get; set => field = Math.Max(field, Math.Min(value, 1)); }

    /// <summary>The first thing that went wrong.</summary>
    public Refusal? Failure { get; set => field ??= value; }

    public bool IsCancelled => isCancelled;

    public bool GivesUp => isCancelled || Failure is not null;

    /// <summary>Whoever reads a backup has all of it.</summary>
    public bool IsFinished => isFinished;

    /// <summary>When somebody last asked for it.</summary>
    public long AskedAt { get; set; }

    public Task<TaskReply> Ended => ended.Task;

    public void Cancel() => isCancelled = true;

    public void Finish() => isFinished = true;

    public void Waits(string? why) => Told = Told with { Waits = why };

    /// <exception cref="IOException">It is not noted, and must not be done.</exception>
    public void Keep(TaskNote next)
    {
        notes.Write(next);
        Note = next;
    }

    /// <summary>Of what has happened: a full disk must not keep a task from ending.</summary>
    public void Remember(TaskNote next)
    {
        try
        {
            Keep(next);
        }
        catch (IOException)
        {
            Note = next;
        }
    }

    public TaskReply Reply() => Ended.IsCompleted ? Ended.Result
        : new(Id, Note.Kind, $"{Note.Disks[0]}", isCancelled ? "cancelling" : "running", Math.Round(Progress, 4), CanCancel: true, Guest: Told);

    public void End(VolumeReply? result, Refusal? why)
    {
        var last = Reply() with { CanCancel = false, Guest = Told with { Waits = null, Exports = null } };
        // Clients retry on the other reasons, which is safe only before a task has started.
        var reason = why?.Reason is Defects.Reason ? why.Reason : null;
        ended.SetResult(why is null ? last with { State = "done", Progress = 1, Result = result }
            : isCancelled && Failure is null ? last with { State = "cancelled" }
            : last with { State = "failed", Error = why.Message, Code = $"{why.Code}", Reason = reason });
    }
}
