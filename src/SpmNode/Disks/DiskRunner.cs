using OvirtSpm.Api.Http;
using OvirtSpm.Formats.Journal;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Disks;

/// <summary>Runs a disk operation to its end: in a node, or in a command if there is no node with <c>/v1/disks</c>.</summary>
sealed class DiskRunner(IStoragePool pool, DiskProgress progress, CancellationToken stop)
{
    public IStoragePool Pool => pool;

    public DiskProgress Progress => progress;

    public CancellationToken Stop => stop;

    NodeClient Node => (NodeClient)pool;

    /// <returns>The task kind of an operation with several steps; otherwise null.</returns>
    public static string? SequenceOf(DiskRequest request) => request switch
    {
        CloneDiskRequest => "clone",
        CompactDiskRequest => "compact",
        MoveDiskRequest => "move",
        DrainDomainRequest => "drain",
        DrainLunRequest => DeviceDrain.Kind,
        _ => null,
    };

    /// <summary>Has the node run the operation, if it can.</summary>
    public async Task<TaskReply> SendAsync(DiskRequest request)
    {
        // These names would address another route. The volume requests report them.
        static bool IsNoSegment(string? name) => name?.Trim() is "" or "." or "..";
        if (pool is not NodeClient node || IsNoSegment((request as DeleteSnapshotRequest)?.Snapshot))
        {
            return await RunAsync(request);
        }
        try
        {
            return await RunAsync(request, node.BeginAsync);
        }
        catch (Refusal older) when (older.IsUnknownRoute)
        {
            return await RunAsync(request);
        }
    }

    /// <summary>Runs the operation in this process.</summary>
    public async Task<TaskReply> RunAsync(DiskRequest request)
    {
        if (SequenceOf(request) is not { } kind)
        {
            return await RunAsync(request, new DiskSteps(pool, progress).BeginAsync);
        }
        var running = request switch
        {
            CloneDiskRequest asked => new DiskClone(this).RunAsync(asked),
            CompactDiskRequest asked => new DiskCompaction(this).RunAsync(asked),
            MoveDiskRequest asked => MoveAsync(asked),
            DrainDomainRequest asked => new DomainDrain(Route(), Node, progress, stop).RunAsync(asked),
            _ => new DeviceDrain(Node, ((DrainLunRequest)request).Device, stop).RunAsync(progress),
        };
        await running;
        var result = running is Task<VolumeReply> disk ? await disk : null;
        return new TaskReply("", kind, request.Disk, "done", Progress: 1, CanCancel: false, Result: result) { Details = progress.Details };
    }

    /// <summary>Starts a task and follows it. A request to the SPM is repeated after a quick takeover.</summary>
    public async Task<TaskReply> RunAsync(DiskRequest request, Func<DiskRequest, Task<TaskReply>> begin)
    {
        var failover = new FailoverWait(pool is NodeClient ? [pool] : [], progress, stop)
        {
            IsIdempotent = request is not RevertDiskRequest,
        };
        return await FollowAsync(await failover.RunAsync(request.Request ?? DiskSteps.NewId(), async id =>
            await begin(request with { Request = id }) is var task && IsOfSpm(task) ? await FollowAsync(task) : task));
    }

    /// <exception cref="Refusal">The task has failed.</exception>
    public async Task<TaskReply> FollowAsync(TaskReply task)
    {
        if (IsOfSpm(task))
        {
            var ended = task.State == "done" ? task
                : await new TaskWatch(Node, progress, task.CanCancel ? stop : CancellationToken.None).EndOfAsync(null, task);
            // A new SPM knows from the journal that the task is done, but not its result.
            return task.Kind == "delete" ? ended with { Deleted = ended.Deleted ?? new(task.Volume, 0, 0) }
                : ended with { Result = ended.Result ?? await pool.AskAsync(new GetVolumeRequest(task.Volume)) };
        }
        await using var running = new RunningGuest(RunningGuest.Toward(TokenClient.OfUser(Node.Address), task.Task), task);
        bool TakeDetails(TaskReply now)
        {
            progress.Change(own => now.Details ?? own);
            return SpmCommand.HasHungUp && DiskRoutes.HostOf(now.Task) is not null && !now.HasEnded;
        }
        try
        {
            return await running.FollowAsync(TakeDetails, progress, stop) is { HasEnded: true } done ? done
                : throw new WorkCancelledException($"the task continues. Follow it with 'spm task wait {task.Task}'.");
        }
        finally
        {
            TakeDetails(running.Reply);
        }
    }

    async Task<VolumeReply> MoveAsync(MoveDiskRequest asked)
    {
        var target = Route().Get(asked.To ?? "");
        var pair = new DomainPair(Node.Address, target.Url, progress, stop);
        await pair.RefuseNamesakeAsync(asked.Disk, target.Name);
        return await pair.MoveAsync(asked.Disk, asked.BytesPerSecond, needsSnapshots: true);
    }

    static bool IsOfSpm(TaskReply task) => RequestId.TryParse(task.Task, out _);

    DomainRoute Route() => DomainRoute.Current is { } route && route.NameAt(Node.Address) is not null ? route
        : new([new DomainNode(HostDomains.First, Node.Address)]);
}
