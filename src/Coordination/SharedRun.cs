namespace OvirtSpm.Coordination;

/// <summary>Lets concurrent callers share one task, so that calls do not pile up on something that hangs.</summary>
sealed class SharedRun<TTask>
    where TTask : Task
{
    readonly Lock gate = new();
    volatile TTask? last;

    /// <summary>The task that was started last; null before the first one.</summary>
    public TTask? Last => last;

    /// <summary>Returns the running task, or starts another. The result may therefore predate this call.</summary>
    public TTask Join(Func<TTask> start)
    {
        lock (gate)
        {
            if (last is null || last.IsCompleted)
            {
                last = start();
            }
            return last;
        }
    }
}
