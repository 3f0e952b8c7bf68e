namespace OvirtSpm.Workflows.Disks;

/// <summary>A task on a running guest, and the one decision whether a disk's work goes to a guest's node or to the SPM.</summary>
sealed class RunningGuest(WorkflowContext context, NodeClient node, TaskReply task)
{
    const string WatchAdvice = "If a guest is using it, run 'spm guest watch' on that host to do this without stopping the guest.";

    readonly TaskWatch watch = new(node, task, context.Clock);

    public NodeClient Node => node;

    public TaskReply Reply => watch.Reply;

    /// <summary>Starts the work on the host that writes the first disk or, if it names a guest, on host <paramref name="on"/>.</summary>
    /// <param name="url">The address of a node; null for an offline command.</param>
    /// <param name="live">Continues with the task, once a guest's node has accepted it.</param>
    /// <param name="stopped">
    /// Runs instead if no watched guest uses the disk. Its argument is true if the disk is active nevertheless, so that the SPM is about to
    /// refuse.
    /// </param>
    public static async Task<T> ChooseAsync<T>(
        WorkflowContext context, string? url, GuestWork work, Func<RunningGuest, Task<T>> live, Func<bool, Task<T>> stopped,
        string? on = null)
    {
        if (work is not { Guest: null, Disks: [var disk, ..] })
        {
            return await OnGuestAsync(context, url, work, live, on);
        }
        await using var node = url is null ? null : context.Connect(url);
        if (node is null || !await TurnToWriterAsync(node, disk))
        {
            return await stopped(false);
        }
        if (await Refusal.OrNullAsync(() => node.BeginAsync(work), none => none.Reason == GuestWork.NoGuest) is { } task)
        {
            return await live(new RunningGuest(context, node, task));
        }
        try
        {
            return await stopped(true);
        }
        catch (Refusal active) when (active.Code == RefusalCode.Conflict)
        {
            throw new Refusal(active.Code, $"{active.Message} {WatchAdvice}") { Reason = active.Reason, Host = active.Host };
        }
    }

    /// <summary>Starts work that names its guest, on host <paramref name="on"/>.</summary>
    public static async Task<T> OnGuestAsync<T>(
        WorkflowContext context, string? url, GuestWork work, Func<RunningGuest, Task<T>> live, string? on = null)
    {
        if (url is null)
        {
            throw Refusal.Invalid("a guest is known only to its node: omit --domain, or specify the disks.");
        }
        await using var node = context.Connect(url);
        await node.OnAsync(on);
        return await live(new RunningGuest(context, node, await node.BeginAsync(work)));
    }

    public static VolumeReply ResultOf(TaskReply done) => done.Result ?? throw Refusal.Unknown(
        $"task {done.Task} completed, but its volume could not be read afterwards. 'spm volume list' shows it.");

    public Task<TaskReply> FollowAsync() => FollowAsync(context.Progress, context.Stop);

    /// <inheritdoc cref="TaskWatch.FollowAsync"/>
    public async Task<TaskReply> FollowAsync(IProgress<double>? progress, CancellationToken stop, Func<TaskReply, bool>? isEnough = null)
    {
        var last = await watch.FollowAsync(progress, stop, isEnough);
        if (last is { HasEnded: true, Guest.Remark: { } remark })
        {
            context.Note(remark);
        }
        return last;
    }

    /// <summary>Cancels the task after a failure, and waits for its end.</summary>
    public async Task CancelAsync()
    {
        try
        {
            await FollowAsync(null, new CancellationToken(canceled: true));
        }
        catch (Exception ended) when (ended is Refusal or WorkCancelledException)
        {
            // The first failure is the one to report. A task that cannot be reached gives up by itself.
        }
    }

    /// <summary>Directs the client to the host that writes to the disk.</summary>
    /// <returns>False if there is none.</returns>
    static async Task<bool> TurnToWriterAsync(NodeClient node, string disk)
    {
        try
        {
            if ((await node.AskAsync(new ListSnapshotsRequest(disk))).Host is not { } host)
            {
                return false;
            }
            await node.OnAsync($"{host}");
            return true;
        }
        catch (Refusal)
        {
            // Local storage, a dead host or an unknown volume. The request for a stopped disk reports any error.
            return false;
        }
    }
}
