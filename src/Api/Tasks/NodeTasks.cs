using OvirtSpm.Api.Client;
using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Api.Tasks;

/// <summary>The long-running tasks of a node while it is SPM.</summary>
/// <param name="leading">Returns the pool of the current term, or throws if this node is not the SPM.</param>
/// <param name="ids">Generates ids for requests that have none.</param>
/// <param name="onEnded">Called when a task has finished.</param>
sealed class NodeTasks(Func<IWorkingPool> leading, RequestIds ids, TimeProvider clock, Action<TaskReply>? onEnded = null) : ITaskService
{
    static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    readonly TaskBoard board = new(clock: clock) { OnEnded = onEnded };

    /// <inheritdoc cref="RemoteTransfer.CreateMemory"/>
    public Func<ISharedMemory?> CreateMemory { get; init; } = () => null;

    public TaskReply Begin(ITaskRequest request)
    {
        if (request is ArrivalRequest arrival && (string.IsNullOrWhiteSpace(arrival.Volume) || string.IsNullOrWhiteSpace(arrival.From)))
        {
            throw Refusal.Invalid(
                "the request is incomplete: 'volume' is the volume to move, 'from' is the address of a node of the source pool.");
        }
        var (id, pool) = (Id(request.Request), leading());
        // R24: a repeated creation may have drawn a new UUID.
        if (board.Find(id) is { HasEnded: false } running
            && (running.Kind != request.Kind || request is DeleteVolumeRequest or VolumeChange && running.Volume != request.Volume))
        {
            throw Refusal.Invalid($"request id {id} is in use by another request, a {running.Kind} of {running.Volume}. Use a new id.");
        }
        return board.Begin(id, request.Kind, request.Volume, request.WhyNotCancelled, (progress, stop) =>
            request is ArrivalRequest asked
                ? ReceiveAsync(pool, asked, id, progress, stop) : RunAsync(pool, request.WithId(id), progress, stop),
            (request as CreateVolumeRequest)?.Alias);
    }

    public void SetPurpose(string task, string purpose) => board.SetPurpose(task, purpose);

    async Task<object> RunAsync(IWorkingPool pool, ITaskRequest request, IProgress<double> progress, CancellationToken stop)
    {
        // The name is read first, but the request does not wait for it, so that requests keep their order.
        var naming = request is CreateVolumeRequest ? Task.CompletedTask : NameAsync(pool, request);
        var result = await request.AskAsync(pool, progress, stop);
        await naming;
        return result;
    }

    async Task NameAsync(IWorkingPool pool, ITaskRequest request)
    {
        try
        {
            var disk = await pool.AskAsync(new GetVolumeRequest(request.Volume));
            var snapshot = (request as VolumeChange.DeleteSnapshot)?.Snapshot;
            var layer = Guid.TryParse(snapshot, out _) ? await pool.AskAsync(new GetVolumeRequest(snapshot)) : null;
            board.SetSubject(request.Request!, layer?.Alias ?? TaskList.SubjectOf(disk.Alias, snapshot));
        }
        catch (Exception unknown) when (Defects.IsExpected(unknown))
        {
            // The request itself reports an unknown volume.
        }
    }

    async Task<object> ReceiveAsync(IWorkingPool pool, ArrivalRequest asked, string id, IProgress<double> progress, CancellationToken stop)
    {
        await using var source = await RemoteMoveSource.OpenAsync(asked.From, ids, clock, token: asked.Token);
        source.CreateMemory = CreateMemory;
        return await (asked is ReplicaRequest
            ? pool.ReplicateVolumeAsync(source, asked.Volume, progress, stop)
            : pool.ReceiveVolumeAsync(source, asked.Volume, id, progress, stop));
    }

    public TaskReply Begin(
        string id, string kind, string volume, Func<IProgress<double>, CancellationToken, Task<VolumeReply>> act, string? name = null) =>
        board.Begin(id, kind, volume, null, act, name);

    public TaskReply? Find(string id) => board.Find(id);

    public Task EndOf(string id) => board.EndOf(id);

    /// <exception cref="Refusal">The task failed or was cancelled, or its result was not retained.</exception>
    public async Task<TReply> EndOfAsync<TReply>(TaskReply begun)
    {
        await board.EndOf(begun.Task);
        var ended = board.Find(begun.Task) ?? begun;
        return ((object?)ended.Result ?? ended.Deleted) is TReply reply ? reply : throw Why(ended);
    }

    static Refusal Why(TaskReply ended) => ended switch
    {
        { Error: { } why, Code: { } code } => new Refusal(Enum.Parse<RefusalCode>(code), why) { Reason = ended.Reason },
        { State: "cancelled" } => Refusal.Conflict($"task {ended.Task} was cancelled while running and was rolled back."),
        _ => Refusal.Unavailable($"the result of task {ended.Task} is no longer kept; try again with the same id."),
    };

    public IReadOnlyList<TaskReply> List() => board.List();

    public async Task<TaskReply> GetAsync(string task, TimeSpan wait)
    {
        if (wait > TimeSpan.Zero)
        {
            await Task.WhenAny(board.EndOf(task), Task.Delay(wait < LongestWait ? wait : LongestWait, clock));
        }
        var known = board.Find(task) ?? Remembered(task);
        // If the task was interrupted by the end of an SPM term, a later term on this host may have completed it.
        var wasInterrupted = known.Code is nameof(RefusalCode.NotLeader) or nameof(RefusalCode.OutcomeUnknown)
            or nameof(RefusalCode.Unavailable);
        return wasInterrupted && RequestId.TryParse(task, out var id) && leading().Recall(id) is { Error: null } resumed ? resumed : known;
    }

    public TaskReply Cancel(string task) => board.Cancel(task) ?? Remembered(task);

    /// <summary>R24: looks up a former SPM's task in the journal.</summary>
    TaskReply Remembered(string task)
    {
        if (!RequestId.TryParse(task, out var id))
        {
            throw Refusal.Invalid($"'{task}' is not a task id: HOST.LIFE.NUMBER is expected, as printed by 'spm task list'.");
        }
        return leading().Recall(id) ?? throw Refusal.NotFound(
            $"task {task} was not found. A task leaves no trace if its SPM stopped before making any change; "
            + "repeat the request with the same id.");
    }

    /// <summary>The id under which a request's task runs: its own, or a new one.</summary>
    public string Id(string? request) => request is null ? ids.Next()
        : RequestId.TryParse(request, out _) ? request
        : throw Refusal.Invalid("the request id is invalid: HOST.LIFE.NUMBER is expected, e.g. 3.0f8fad5bd9cb469fa16570867728950e.17. "
            + "Omit it, or fix the caller.");
}
