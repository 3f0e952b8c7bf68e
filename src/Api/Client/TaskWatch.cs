namespace OvirtSpm.Api.Client;

/// <summary>Polls a task of any kind until it ends, across a failover or a restart of its node.</summary>
/// <param name="node">A client that reaches the task's node; see <see cref="NodeClient.AtTaskAsync"/>.</param>
sealed class TaskWatch(NodeClient node, TaskReply task, TimeProvider clock)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>An SPM that is frozen accepts a connection and never answers, while its successor does.</summary>
    static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(30);

    /// <summary>This only has to cover a failover, because the task's outcome can also be queried later.</summary>
    static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(5);

    readonly TaskOwner owner = TaskId.Parse(task.Task).Owner;

    public NodeClient Node => node;

    /// <summary>The task's state at the last reply.</summary>
    public TaskReply Reply { get; private set; } = task;

    /// <summary>Starts a task on the SPM, and waits for its result.</summary>
    /// <returns>
    /// The task's result. If that was not retained: the volume's current state, or for a deletion a reply with 0 bytes freed.
    /// </returns>
    public static async Task<object> RunAsync(NodeClient node, ITaskRequest request, IProgress<double> progress, CancellationToken stop)
    {
        var begun = await node.BeginAsync(request);
        // Poll by the request id, whatever the reply contains: the next SPM knows the task only by that id.
        var watch = new TaskWatch(node, begun with { Task = request.Request ?? begun.Task }, TimeProvider.System);
        var ended = await watch.FollowAsync(progress, stop);
        if (request is DeleteVolumeRequest)
        {
            return ended.Deleted ?? new DeleteVolumeReply(request.Volume, 0, 0);
        }
        return ended.Result ?? await node.AskAsync(new GetVolumeRequest(request.Volume));
    }

    /// <summary>Looks up a task that another command has started, even while the pool is between two SPMs.</summary>
    /// <exception cref="Refusal">The task is unknown, or the contacted node itself does not respond.</exception>
    public static async Task<TaskWatch> FindAsync(NodeClient node, string id, TimeProvider clock)
    {
        try
        {
            return new TaskWatch(node, await AskAsync(node.TaskAsync(id), clock), clock);
        }
        catch (Refusal absent) when (IsBetweenSpms(absent))
        {
            return new TaskWatch(node, new TaskReply(id, Kind: "", Volume: "", "running", Progress: 0, CanCancel: false), clock);
        }
    }

    public static bool IsBetweenSpms(Refusal? failure) =>
        failure is { Code: RefusalCode.NotLeader } or { Reason: FailoverReasons.NoSpm or FailoverReasons.SpmLost };

    /// <summary>Like <see cref="PollAsync"/>, for a caller that needs the task to succeed.</summary>
    /// <exception cref="Refusal">The task has failed.</exception>
    /// <exception cref="WorkCancelledException">The task was cancelled and has stopped.</exception>
    public async Task<TaskReply> FollowAsync(IProgress<double>? progress, CancellationToken stop, Func<TaskReply, bool>? isEnough = null)
    {
        var last = await PollAsync(progress, stop, isEnough);
        var isCancelled = last.State == "cancelled";
        if (owner == TaskOwner.Spm && (isCancelled || last.State == "failed" && stop.IsCancellationRequested))
        {
            throw new WorkCancelledException($"task {last.Task} was cancelled and rolled back.");
        }
        if (last.Error is { } error)
        {
            var code = Enum.TryParse<RefusalCode>(last.Code, out var known) ? known : RefusalCode.Unavailable;
            throw new Refusal(code, $"{error} {last.Guest?.Remark}".TrimEnd()) { Reason = last.Reason };
        }
        if (isCancelled || last.State == "failed")
        {
            throw new WorkCancelledException($"task {last.Task} was cancelled. {last.Guest?.Remark}".TrimEnd());
        }
        return last;
    }

    /// <summary>Polls until the task has ended in any state, or <paramref name="isEnough"/> is true.</summary>
    /// <param name="stop">Cancels the task. The call then waits for the cancellation to complete.</param>
    public async Task<TaskReply> PollAsync(IProgress<double>? progress, CancellationToken stop, Func<TaskReply, bool>? isEnough = null)
    {
        var repliedAt = clock.GetTimestamp();
        var hasSentCancel = false;
        string? reported = null;
        while (!Reply.HasEnded && isEnough?.Invoke(Reply) != true)
        {
            string? waits;
            try
            {
                var cancels = stop.IsCancellationRequested && !hasSentCancel;
                Reply = await AskAsync(cancels ? node.CancelTaskAsync(Reply.Task) : node.TaskAsync(Reply.Task, PollInterval), clock);
                hasSentCancel |= cancels;
                repliedAt = clock.GetTimestamp();
                waits = DescribeWait();
                progress?.Report(Reply.Progress);
            }
            catch (Refusal gone) when (gone.Reason == AttachRequest.HostDead && owner != TaskOwner.Spm)
            {
                var advice = Reply.Kind.Split('-')[0] is "guest" or "host"
                    ? "Repeat the command to complete it. 'spm guest list' shows the guest's state"
                    : "The pool completes the operation or rolls it back once that host's disks are released. 'spm disk list' shows "
                        + "the outcome";
                throw Refusal.Unknown($"task {Reply.Task} has ended with its host, '{gone.Host}'. {advice}.");
            }
            catch (Refusal silent) when (silent.Code is RefusalCode.Unavailable or RefusalCode.NotLeader
                && clock.GetElapsedTime(repliedAt) < SilenceLimit)
            {
                // A node that restarts resumes its task, and does not remember the cancellation.
                hasSentCancel &= owner == TaskOwner.Spm;
                waits = DescribeSilence();
                if (stop.IsCancellationRequested)
                {
                    throw new WorkCancelledException(
                        $"task {Reply.Task} may go on, because its node does not respond. Cancel it with 'spm task cancel {Reply.Task}'.");
                }
                await Task.Delay(PollInterval, clock, CancellationToken.None);
            }
            catch (Refusal lost) when (lost.Code == RefusalCode.NotFound)
            {
                throw Refusal.Unknown(DescribeLoss(lost));
            }
            if (waits is not null && waits != reported)
            {
                reported = waits;
                (progress as IWaitProgress)?.ReportWait(waits);
            }
        }
        return Reply;
    }

    static async Task<TaskReply> AskAsync(Task<TaskReply> asking, TimeProvider clock)
    {
        try
        {
            return await asking.WaitAsync(ReplyTimeout, clock);
        }
        catch (TimeoutException)
        {
            throw Refusal.Unavailable($"the task's node did not answer within {ReplyTimeout.TotalSeconds:0} s.")
                .Because(FailoverReasons.SpmLost);
        }
    }

    string? DescribeWait() => (Reply.Guest?.Waits ?? Reply.Details?.Waits) is { } why ? $"task {Reply.Task} is waiting: {why}" : null;

    string DescribeSilence() => $"task {Reply.Task} is waiting: " + owner switch
    {
        TaskOwner.Spm => "no SPM is responding. Waiting for the SPM.",
        TaskOwner.Guest => "the guest's node is not responding. It resumes the task when it is back.",
        _ => "its node is not responding.",
    };

    string DescribeLoss(Refusal lost)
    {
        if (owner != TaskOwner.Spm)
        {
            var list = Reply.Kind.Split('-')[0] is "guest" or "host" ? "spm guest list --all" : "spm volume list";
            return $"{lost.Message} '{list}' shows the outcome.";
        }
        var stopped = $"the SPM that ran task {Reply.Task} stopped before making any change. It is safe to retry";
        return Reply.Kind == "move" ? $"{stopped} in a minute, when the source domain has released the disk." : $"{stopped}.";
    }
}
