using System.CommandLine;
using System.Diagnostics;
using OvirtSpm.Formats.Volume;
using OvirtSpm.SpmNode.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Starts a task on a running guest and follows its progress, on behalf of a command.</summary>
sealed class RunningGuest(NodeClient node, TaskReply task) : IAsyncDisposable
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300), SilenceLimit = TimeSpan.FromMinutes(5);

    public NodeClient Node => node;

    public TaskReply Reply => task;

    public static Option<string> Guest() => new("--guest") { Description = "all disks in the pool that this watched guest writes to" };

    public static Option<string> Speed() => new("--speed")
    {
        Description = "with a running guest: maximum copy rate per second, e.g. 100M",
    };

    public static Option<string> Quiesce() => new Option<string>("--quiesce")
    {
        Description = "briefly freeze the guest's file systems through its agent: off, try, or must", DefaultValueFactory = _ => "try",
    }.AcceptOnlyFromAmong("off", "try", "must");

    public static long SpeedOf(ParseResult parsed, Option<string> speed) => parsed.GetValue(speed) is { } typed ? Sizes.Parse(typed) : 0;

    /// <summary>Starts the task on the host that writes the first disk or, if a guest is named, on host <paramref name="on"/>.</summary>
    /// <param name="url">The address of a node; null for an offline command.</param>
    /// <returns>
    /// Null if no watched guest uses the disk. The caller then falls back to the SPM, which does the work or reports that the disk is in
    /// use.
    /// </returns>
    public static async Task<RunningGuest?> TryBeginAsync(string? url, GuestWork work, string? on = null, Action<string>? advise = null)
    {
        if (url is null)
        {
            return work.Guest is null ? null : throw Refusal.Invalid(
                "a guest is known only to its node: omit --domain, or specify the disks.");
        }
        var host = work is { Guest: null, Disks: [var disk, ..] } ? await AtWriterAsync(url, disk) : await TokenClient.OfUser(url).OnAsync(on);
        try
        {
            return host is null ? null : new RunningGuest(host, await host.BeginAsync(work));
        }
        catch (Refusal none) when (work.Guest is null && (none.Reason == GuestWork.NoGuest || none.IsUnknownRoute))
        {
            await host!.DisposeAsync();
            (advise ?? Failures.AdviseOnConflict)(
                "If a guest is using it, run 'spm guest watch' on that host to do this without stopping the guest.");
            return null;
        }
    }

    /// <inheritdoc cref="TryBeginAsync"/>
    public static async Task<TaskReply?> TryRunAsync(string? url, GuestWork work, bool asJson, CancellationToken stop, string? on = null)
    {
        await using var running = await TryBeginAsync(url, work, on);
        return running is null ? null : await TerminalProgress.RunAsync(work.Kind, asJson, progress => running.FollowAsync(_ => false, progress, stop));
    }

    /// <summary>Runs a task whose result is a volume.</summary>
    public static async Task<VolumeReply?> TryChangeAsync(string? url, GuestWork work, bool asJson, CancellationToken stop) =>
        await TryRunAsync(url, work, asJson, stop) is { } done ? ResultOf(done) : null;

    public static VolumeReply ResultOf(TaskReply done) => done.Result ?? throw Refusal.Unknown(
        $"task {done.Task} completed, but its volume could not be read afterwards. 'spm volume list' shows it.");

    /// <summary>Returns a client for the node that runs a task. The id of a guest task starts with its host id.</summary>
    public static Task<NodeClient> AtAsync(NodeClient asked, string? id) => asked.OnAsync(LiveMark.TryParseTask(id, out var host, out _) ? $"{host}" : null);

    /// <summary>Like <see cref="AtAsync"/>, for a node that is known to forward requests.</summary>
    public static NodeClient Toward(NodeClient asked, string id) =>
        LiveMark.TryParseTask(id, out var host, out _) ? asked.Toward(host) : asked;

    /// <summary>Polls the task until it has finished or <paramref name="enough"/> is true, even across restarts of its node.</summary>
    /// <param name="stop">Cancels the task; the call then waits for the cancellation to complete.</param>
    public async Task<TaskReply> FollowAsync(Func<TaskReply, bool> enough, IProgress<double>? progress, CancellationToken stop)
    {
        string? reported = null;
        for (var lastReply = Stopwatch.GetTimestamp(); !task.HasEnded && !enough(task);)
        {
            string? waits;
            try
            {
                task = stop.IsCancellationRequested && task.State == "running"
                    ? await node.CancelTaskAsync(task.Task) : await node.TaskAsync(task.Task, PollInterval);
                (waits, lastReply) = (task.Guest?.Waits ?? task.Details?.Waits, Stopwatch.GetTimestamp());
                progress?.Report(task.Progress);
            }
            catch (Refusal gone) when (gone.Code == RefusalCode.Unavailable && Stopwatch.GetElapsedTime(lastReply) < SilenceLimit)
            {
                waits = task.Details is not null ? "its node is not responding."
                    : "the guest's node is not responding. It resumes the task when it is back.";
                await Task.Delay(PollInterval, stop);
            }
            catch (Refusal lost) when (lost.Code == RefusalCode.NotFound)
            {
                throw Refusal.Unknown($"{lost.Message} 'spm volume list' shows the outcome.");
            }
            if (waits is not null && waits != reported)
            {
                (progress as IWaitProgress)?.ReportWait($"task {task.Task} is waiting: {reported = waits}");
            }
        }
        return ResultOrThrow(progress as DiskProgress);
    }

    public ValueTask DisposeAsync() => node.DisposeAsync();

    TaskReply ResultOrThrow(DiskProgress? progress)
    {
        var remark = task.Guest?.Remark;
        if (task.State is "cancelled" or "failed")
        {
            throw task.Error is null ? new WorkCancelledException($"task {task.Task} was cancelled. {remark}".TrimEnd())
                : new Refusal(Enum.TryParse<RefusalCode>(task.Code, out var code) ? code : RefusalCode.Unavailable,
                    $"{task.Error} {remark}".TrimEnd())
                    .Because(task.Reason);
        }
        if (task.HasEnded && remark is not null)
        {
            (progress is null ? DiskOutput.Note : (Action<string>)progress.Note)(remark);
        }
        return task;
    }

    static async Task<NodeClient?> AtWriterAsync(string url, string disk)
    {
        var asked = TokenClient.OfUser(url);
        try
        {
            if ((await asked.AskAsync(new ListSnapshotsRequest(disk))).Host is { } host)
            {
                return await asked.OnAsync($"{host}");
            }
        }
        catch (Refusal)
        {
            // An older node, local storage, a dead host or an unknown volume. Fall back to the request for a stopped disk, which reports
            // any error.
        }
        await asked.DisposeAsync();
        return null;
    }
}
