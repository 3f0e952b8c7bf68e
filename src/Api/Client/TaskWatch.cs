using System.Diagnostics;

namespace OvirtSpm.Api.Client;

/// <summary>Follows long work at the SPM to its end, over a change of SPM, too.</summary>
sealed class TaskWatch(NodeClient node, IProgress<double> progress, CancellationToken stop)
{
    static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>Longer than a failover takes with any timeouts in use is not needed: what became of the work can be asked at any time.</summary>
    static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(5);

    /// <returns>The result; where nobody remembers it, the volume as it is, or that nothing more was freed.</returns>
    /// <exception cref="OperationCanceledException">It was stopped from here, and has ended.</exception>
    public async Task<object> RunAsync(ITaskRequest request)
    {
        // Its id becomes the task's.
        var ended = await EndOfAsync(request.Request, await node.BeginAsync(request));
        return request is DeleteVolumeRequest
            ? ended.Deleted ?? new DeleteVolumeReply(request.Volume, 0, 0)
            : ended.Result ?? await node.AskAsync(new GetVolumeRequest(request.Volume));
    }

    async Task<TaskReply> EndOfAsync(string? id, TaskReply task)
    {
        // Ours, whatever the answer's: the next SPM knows it by this one.
        task = await FollowAsync(id is null ? task : task with { Task = id });
        if (task.State == "cancelled" || (stop.IsCancellationRequested && task.State == "failed"))
        {
            throw new OperationCanceledException($"task {task.Task} was cancelled and rolled back");
        }
        var code = Enum.TryParse<RefusalCode>(task.Code, out var known) ? known : RefusalCode.Unavailable;
        return task.Error is { } why ? throw new Refusal(code, why) { Reason = task.Reason } : task;
    }

    async Task<TaskReply> FollowAsync(TaskReply task)
    {
        var (cancelled, told, heard) = (false, false, Stopwatch.GetTimestamp());
        while (!task.HasEnded)
        {
            progress.Report(task.Progress);
            try
            {
                if (stop.IsCancellationRequested && !cancelled)
                {
                    task = await node.CancelTaskAsync(task.Task);
                    cancelled = true;
                }
                else
                {
                    task = await node.TaskAsync(task.Task, LookInterval);
                }
                (told, heard) = (false, Stopwatch.GetTimestamp());
            }
            catch (Refusal gone) when (gone.Code is RefusalCode.Unavailable or RefusalCode.NotLeader && Stopwatch.GetElapsedTime(heard) < SilenceLimit)
            {
                // Another SPM is being elected; it knows, or will know, what became of it.
                if (!told)
                {
                    told = true;
                    (progress as IWaitProgress)?.Waits($"{gone.Message} Waiting for the SPM.");
                }
                await Task.Delay(LookInterval, CancellationToken.None);
            }
            catch (Refusal lost) when (lost.Code == RefusalCode.NotFound)
            {
                throw Refusal.Unknown($"the SPM that ran the task stopped before making any change. It is safe to retry. {lost.Message}");
            }
        }
        return task;
    }
}
