using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Api.Http;

/// <summary>H36: on the SPM, ends the steps of an operation whose claim on a guest is taken over, and refuses its late ones.</summary>
sealed class AttemptGate(INodeService node)
{
    readonly Lock gate = new();
    readonly HashSet<Guid> ended = [];
    readonly Dictionary<Task, Guid> admitted = [];

    /// <returns>Null unless the request id is that of a step of an operation on a whole guest.</returns>
    public static Guid? AttemptOf(string? request) =>
        RequestId.TryParse(request, out var id) && id.Host == RequestId.AttemptHost ? id.Instance : null;

    /// <param name="step">Carries the request out, or makes it a task.</param>
    public async Task<T> AdmitAsync<T>(IPoolRequest? request, Func<Task<T>> step)
    {
        if (AttemptOf((request as ITaskRequest)?.Request) is not { } attempt)
        {
            return await step();
        }
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            admitted[done.Task] = !ended.Contains(attempt) ? attempt
                : throw Refusal.Conflict("this step was refused, because another operation has taken its guest over.");
        }
        try
        {
            return await step();
        }
        finally
        {
            lock (gate)
            {
                admitted.Remove(done.Task);
            }
            done.SetResult();
        }
    }

    /// <summary>Returns once no step of the attempt can take effect any more.</summary>
    /// <returns>The tasks that were still running.</returns>
    public async Task<List<TaskReply>> EndAsync(Guid attempt)
    {
        // A step that a failover has rolled back is repeated under an id that is derived from its own.
        List<Guid> instances = [attempt];
        while (instances.Count <= Client.FailoverWait.MaxRestarts)
        {
            instances.Add(new RequestId(RequestId.AttemptHost, instances[^1], 1).AfterRollback().Instance);
        }
        Task steps;
        lock (gate)
        {
            ended.UnionWith(instances);
            steps = Task.WhenAll(admitted.Where(step => instances.Contains(step.Value)).Select(step => step.Key));
        }
        await steps;
        var running = node.Tasks.List().Where(task => !task.HasEnded && AttemptOf(task.Task) is { } of && instances.Contains(of)).ToList();
        foreach (var task in running)
        {
            for (var now = task.CanCancel ? node.Tasks.Cancel(task.Task) : task; !now.HasEnded;)
            {
                now = await node.Tasks.GetAsync(task.Task, TimeSpan.FromSeconds(30));
            }
        }
        return running;
    }
}
