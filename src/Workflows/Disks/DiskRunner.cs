using OvirtSpm.Api.Http;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Runs a disk operation to its end: in a node, or in a command if there is no node.</summary>
sealed class DiskRunner(WorkflowContext context, IStoragePool pool)
{
    NodeClient Node => (NodeClient)pool;

    /// <returns>The task kind of an operation with several steps; otherwise null.</returns>
    public static string? SequenceOf(DiskRequest request) => request switch
    {
        CloneDiskRequest => "clone",
        CompactDiskRequest => "compact",
        MoveDiskRequest => "move",
        DrainDomainRequest => "drain",
        DrainLunRequest => DeviceDrain.Kind,
        EvacuateHostRequest => "host-evacuate",
        ReturnGuestsRequest => "host-return",
        CloneGuestRequest => "guest-clone",
        RenameGuestRequest => "guest-rename",
        DeleteGuestRequest => "guest-delete",
        SnapshotGuestRequest => "guest-snapshot",
        DeleteGuestSnapshotRequest => "guest-merge",
        RevertGuestRequest => "guest-revert",
        HoldGuestRequest => "guest-restore",
        MigrateGuestRequest => "guest-migrate",
        _ => null,
    };

    /// <summary>Has the node run the operation, if there is one.</summary>
    public async Task<TaskReply> SendAsync(DiskRequest request)
    {
        // These names would address another route. The volume requests report them.
        static bool IsNoSegment(string? name) => name?.Trim() is "" or "." or "..";
        if (pool is not NodeClient node || IsNoSegment((request as DeleteSnapshotRequest)?.Snapshot))
        {
            return await RunAsync(request);
        }
        return await RunAsync(request, node.BeginAsync);
    }

    /// <summary>Runs the operation in this process.</summary>
    public async Task<TaskReply> RunAsync(DiskRequest request)
    {
        if (SequenceOf(request) is not { } kind)
        {
            return await RunAsync(request, new DiskSteps(context, pool).BeginAsync);
        }
        var result = await RunSequenceAsync(request);
        return new TaskReply("", kind, request.Disk, "done", Progress: 1, CanCancel: false, Result: result)
        {
            Details = context.Progress.Details,
        };
    }

    /// <summary>Changes a volume through the node of its running guest or, if it has none, through the SPM.</summary>
    /// <param name="id">The request id; null for a new one.</param>
    public Task<TaskReply> ChangeAsync(string volume, string? id, GuestWork live, Func<VolumeChange> stopped) =>
        RunAsync(id, isIdempotent: true, attempt => new DiskSteps(context, pool).ChooseAsync(volume, attempt, live, stopped));

    /// <exception cref="Refusal">The task has failed.</exception>
    public Task<TaskReply> FollowAsync(TaskReply task) => IsOfSpm(task) ? FollowSpmAsync(task) : FollowNodeAsync(task);

    static bool IsOfSpm(TaskReply task) => TaskId.Parse(task.Task).Owner == TaskOwner.Spm;

    Task<TaskReply> RunAsync(DiskRequest request, Func<DiskRequest, Task<TaskReply>> begin) =>
        RunAsync(request.Request, isIdempotent: request is not RevertDiskRequest, id => begin(request with { Request = id }));

    /// <summary>Starts a task and follows it. The SPM's task is repeated after a quick takeover; a node's task waits itself.</summary>
    async Task<TaskReply> RunAsync(string? id, bool isIdempotent, Func<string, Task<TaskReply>> begin)
    {
        var failover = new FailoverWait(pool is NodeClient ? [pool] : [], context.Progress, context.Stop)
        {
            IsIdempotent = isIdempotent, Clock = context.Clock,
        };
        var task = await failover.RunAsync(id ?? context.NewId(), async attempt =>
        {
            var begun = await begin(attempt!);
            context.OnStep(begun.Task);
            return IsOfSpm(begun) ? await FollowSpmAsync(begun) : begun;
        });
        return IsOfSpm(task) ? task : await FollowNodeAsync(task);
    }

    async Task<TaskReply> FollowSpmAsync(TaskReply task)
    {
        var ended = task;
        if (task.State != "done")
        {
            ended = await FollowUntilSignalAsync(task);
        }
        // The answer to a repeated request about a whole guest has no volume.
        if (task.Details?.Changed is not null)
        {
            return ended;
        }
        // A new SPM knows from the journal that the task is done, but not its result.
        if (task.Kind == "delete")
        {
            return ended with { Deleted = ended.Deleted ?? new(task.Volume, 0, 0) };
        }
        return ended with { Result = ended.Result ?? await pool.AskAsync(new GetVolumeRequest(task.Volume)) };
    }

    /// <summary>R61: most tasks end or roll back soon after a signal, and the command can then report the outcome.</summary>
    async Task<TaskReply> FollowUntilSignalAsync(TaskReply task)
    {
        using var patience = new CancellationTokenSource(Timeout.InfiniteTimeSpan, context.Clock);
        using var signal = Interruption.Signaled.Register(() => patience.CancelAfter(Interruption.RollbackGrace));
        var last = await new TaskWatch(Node, task, context.Clock).FollowAsync(
            context.Progress, task.CanCancel ? context.Stop : CancellationToken.None, _ => patience.IsCancellationRequested);
        return last.HasEnded ? last : throw new WorkCancelledException(
            $"the task has not stopped yet, and may still take effect. Follow it with 'spm task wait {last.Task}'.");
    }

    async Task<TaskReply> FollowNodeAsync(TaskReply task)
    {
        await using var node = context.Connect(Node.Address).TowardTask(task.Task);
        var running = new RunningGuest(context, node, task);
        var continuesAlone = TaskId.Parse(task.Task).Owner == TaskOwner.Sequence;
        try
        {
            var last = await running.FollowAsync(context.Progress, context.Stop, isEnough: now =>
            {
                TakeDetails(now);
                return continuesAlone && context.HasHungUp();
            });
            if (!last.HasEnded)
            {
                throw new WorkCancelledException($"the task continues. Follow it with 'spm task wait {task.Task}'.");
            }
            return last;
        }
        finally
        {
            TakeDetails(running.Reply);
        }
    }

    void TakeDetails(TaskReply task) => context.Progress.Change(own => task.Details ?? own);

    /// <returns>The resulting disk; null for a drain.</returns>
    async Task<VolumeReply?> RunSequenceAsync(DiskRequest request)
    {
        switch (request)
        {
            case CloneDiskRequest asked:
                return await new DiskClone(context, pool).RunAsync(asked);
            case CompactDiskRequest asked:
                return await new DiskCompaction(context, Node).RunAsync(asked);
            case MoveDiskRequest asked:
                return await MoveAsync(asked);
            case DrainDomainRequest asked:
                await new DomainDrain(context.WithDomainAt(Node.Address), Node).RunAsync(asked);
                return null;
            default:
                await new DeviceDrain(context, Node, ((DrainLunRequest)request).Device).RunAsync();
                return null;
        }
    }

    async Task<VolumeReply> MoveAsync(MoveDiskRequest asked)
    {
        var target = context.WithDomainAt(Node.Address).Domains.Get(asked.To ?? "");
        var pair = new DomainPair(context, Node.Address, target.Url) { DropsInternalSnapshots = asked.DropInternalSnapshots };
        await pair.RefuseNamesakeAsync(asked.Disk, target.Name);
        return await pair.MoveAsync(asked.Disk, asked.BytesPerSecond, needsSnapshots: true);
    }
}
