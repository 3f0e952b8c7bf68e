using System.Diagnostics;

namespace OvirtSpm.Api.Client;

/// <summary>Polls a task on the SPM until it finishes, even across a failover.</summary>
sealed class TaskWatch(NodeClient node, IProgress<double> progress, CancellationToken stop)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// How long to wait for an SPM. This only has to cover a failover, because the task's outcome can also be queried later.
    /// </summary>
    static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(5);

    /// <returns>
    /// The task's result. If that was not retained: the volume's current state, or for a deletion a reply with 0 bytes freed.
    /// </returns>
    /// <exception cref="OperationCanceledException">The task was cancelled and has stopped.</exception>
    public async Task<object> RunAsync(ITaskRequest request)
    {
        // The request id becomes the task id.
        var ended = await EndOfAsync(request.Request, await node.BeginAsync(request));
        return request is DeleteVolumeRequest
            ? ended.Deleted ?? new DeleteVolumeReply(request.Volume, 0, 0)
            : ended.Result ?? await node.AskAsync(new GetVolumeRequest(request.Volume));
    }

    public async Task<TaskReply> EndOfAsync(string? id, TaskReply task)
    {
        // Poll by the request id, whatever the reply contains: the next SPM knows the task only by that id.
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
        var (cancelled, reported, lastReply) = (false, false, Stopwatch.GetTimestamp());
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
                    task = await node.TaskAsync(task.Task, PollInterval);
                }
                (reported, lastReply) = (false, Stopwatch.GetTimestamp());
            }
            catch (Refusal gone) when (gone.Code is RefusalCode.Unavailable or RefusalCode.NotLeader
                && Stopwatch.GetElapsedTime(lastReply) < SilenceLimit)
            {
                // A new SPM is being elected, and will know the task's outcome.
                if (!reported)
                {
                    reported = true;
                    (progress as IWaitProgress)?.ReportWait($"{gone.Message} Waiting for the SPM.");
                }
                await Task.Delay(PollInterval, CancellationToken.None);
            }
            catch (Refusal lost) when (lost.Code == RefusalCode.NotFound)
            {
                throw Refusal.Unknown($"the SPM that ran the task stopped before making any change. It is safe to retry. {lost.Message}");
            }
        }
        return task;
    }
}
