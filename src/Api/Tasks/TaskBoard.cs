namespace OvirtSpm.Api.Tasks;

/// <summary>Tracks this node's running tasks and the outcomes of the most recent ones.</summary>
/// <remarks>The state is kept only in memory. The next SPM finds what took effect in the journal, under the same id (R24).</remarks>
sealed class TaskBoard(int kept = TaskBoard.Kept, TimeProvider? clock = null)
{
    const int Kept = 256;

    readonly TimeProvider clock = clock ?? TimeProvider.System;
    readonly Lock gate = new();
    readonly Dictionary<string, Entry> entries = [];
    readonly Queue<Entry> ended = [];

    /// <summary>Starts a task, or returns the running one with the same id.</summary>
    /// <param name="act">
    /// The work. On cancellation it must roll back and return promptly. Its result is a volume, or the reply to a deletion.
    /// </param>
    /// <param name="why">Why the task cannot be cancelled; null if it can.</param>
    /// <param name="name">The name of the volume that the task creates.</param>
    public TaskReply Begin<T>(
        string id, string kind, string volume, string? why, Func<IProgress<double>, CancellationToken, Task<T>> act, string? name = null)
        where T : class
    {
        Entry entry;
        lock (gate)
        {
            if (entries.TryGetValue(id, out var other) && !other.Status.HasEnded)
            {
                return other.Status.Reply();
            }
            entries[id] = entry = new Entry(this, new TaskStatus(id, kind, volume, why) { Name = name, Started = clock.GetUtcNow() });
        }
        _ = RunAsync(entry, act);
        return Read(entry).Reply();
    }

    /// <summary>Called when a task has finished.</summary>
    public Action<TaskReply>? OnEnded { get; init; }

    public IReadOnlyList<TaskReply> List()
    {
        lock (gate)
        {
            return [.. entries.Values.Select(entry => entry.Status.Reply())];
        }
    }

    public TaskReply? Find(string id)
    {
        lock (gate)
        {
            return entries.GetValueOrDefault(id)?.Status.Reply();
        }
    }

    /// <inheritdoc cref="ITaskService.SetPurpose"/>
    public void SetPurpose(string id, string purpose) => Change(id, status => status with { Purpose = purpose });

    /// <inheritdoc cref="TaskReply.Subject"/>
    public void SetSubject(string id, string? subject) => Change(id, status => status with { Subject = subject });

    /// <summary>Completes when the task has finished, or immediately if it does not exist.</summary>
    public Task EndOf(string id)
    {
        lock (gate)
        {
            return entries.GetValueOrDefault(id)?.Ended.Task ?? Task.CompletedTask;
        }
    }

    /// <returns>Null if no task has this id.</returns>
    /// <exception cref="Refusal">This kind of task cannot be cancelled.</exception>
    public TaskReply? Cancel(string id)
    {
        Entry? entry;
        lock (gate)
        {
            if (!entries.TryGetValue(id, out entry))
            {
                return null;
            }
            entry.Status = entry.Status.Cancelling();
        }
        // Cancel outside the lock, because callbacks and continuations may run synchronously.
        entry.Stop.Cancel();
        return Read(entry).Reply();
    }

    async Task RunAsync<T>(Entry entry, Func<IProgress<double>, CancellationToken, Task<T>> act) where T : class
    {
        var task = Read(entry).Reply();
        using var scope = new LogScope("task", task.Task);
        DiagnosticLog.Tasks.Debug($"{task.Kind} of {task.Volume} started");
        Func<TaskStatus, TaskStatus> end;
        try
        {
            var result = await act(entry, entry.Stop.Token);
            end = status => status.Done(result);
        }
        catch (OperationCanceledException)
        {
            end = status => status.Stopped();
        }
        catch (Exception failed)
        {
            var refusal = Defects.RefusalOf(failed, DiagnosticLog.Tasks, $"task {task.Task} ({task.Kind})");
            end = status => status.Failed(refusal);
        }
        lock (gate)
        {
            entry.Status = end(entry.Status) with { Ended = clock.GetUtcNow() };
            ended.Enqueue(entry);
            while (ended.Count > kept)
            {
                var oldest = ended.Dequeue();
                if (entries.GetValueOrDefault(oldest.Status.Id) == oldest)
                {
                    entries.Remove(oldest.Status.Id);
                }
            }
        }
        DiagnosticLog.Tasks.Debug($"{task.Kind} ended: {Read(entry).Reply().State}");
        entry.Ended.SetResult();
        OnEnded?.Invoke(Read(entry).Reply());
    }

    void Change(string id, Func<TaskStatus, TaskStatus> change)
    {
        lock (gate)
        {
            if (entries.TryGetValue(id, out var entry))
            {
                entry.Status = change(entry.Status);
            }
        }
    }

    TaskStatus Read(Entry entry)
    {
        lock (gate)
        {
            return entry.Status;
        }
    }

    sealed class Entry(TaskBoard board, TaskStatus status) : IProgress<double>
    {
        public TaskStatus Status { get; set; } = status;

        /// <summary>Never disposed: it has no timer, and may be cancelled after the work has ended.</summary>
        public CancellationTokenSource Stop { get; } = new();

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Report(double value)
        {
            lock (board.gate)
            {
                var next = Status.At(value);
                Status = next.Progress > Status.Progress ? next with { Progressed = board.clock.GetUtcNow() } : next;
            }
        }
    }
}
