using System.Collections.Concurrent;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Serves <c>/v1/disks</c> as a client of its own node, so each step is authorized, audited and forwarded as usual.</summary>
/// <remarks>A task with several steps is kept only in memory. If the node stops, repeating the request completes the work.</remarks>
/// <param name="self">The address of this node's API.</param>
/// <param name="readDomains">Reads the host's domains, which may change while the node runs.</param>
sealed class DiskService(INodeService node, string self, Func<DomainSet> readDomains, IGuestOperations guests) : IDiskService
{
    static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    readonly TaskBoard board = new();
    readonly ConcurrentDictionary<string, DiskProgress> details = [];

    public IReadOnlyList<TaskReply> Tasks => [.. board.List().Select(WithDetails)];

    int HostId => node.Status().HostId;

    public Task<IReadOnlyList<DiskInfoReply>> ListAsync(Caller caller) =>
        ForAsync(caller, (context, own) => new DiskCatalog(context, own).ListAsync());

    public Task<DiskInfoReply> GetAsync(Caller caller, string disk) =>
        ForAsync(caller, (context, own) => new DiskCatalog(context, own).GetAsync(disk));

    public async Task<IReadOnlyList<DefinedGuestReply>> DefinitionsAsync(string disk) =>
        await DependentGuests.OnHostAsync(node, await DiskCatalog.OwnSummaryAsync(node, disk));

    public async Task RefuseSavedAsync(string disk)
    {
        if (node.GuestControl is { } control && await control.MayHaveSavedGuestsAsync())
        {
            var asNode = new WorkflowContext(ContextOf(Caller.Anonymous).ConnectAsNode);
            await new StoppedGuestCheck(asNode, self).BeforeChangeAsync(disk);
        }
    }

    public Task<TaskReply> RunAsync(Caller caller, DiskRequest request, bool waits) => ForAsync(caller, async (context, own) =>
    {
        if (request.Request is { } id && !RequestId.TryParse(id, out _))
        {
            throw Refusal.Invalid($"'{id}' is not a request id such as {DiskSteps.NewId()}. Correct it, or omit it.");
        }
        try
        {
            var task = request is GuestRequest whole ? await guests.TryForwardAsync(ForGuests(context), whole) : null;
            if (task is null && await new RepeatedRequests(own).FindAsync(request) is { } earlier)
            {
                return earlier;
            }
            task ??= await StartAsync(caller, context, own, request);
            if (request is HoldGuestRequest)
            {
                // A node that stops no longer answers its own polls.
                await board.EndOf(task.Task);
                task = board.Find(task.Task) ?? task;
            }
            task = waits ? await new DiskRunner(context, own).FollowAsync(task) : task;
            return request is CreateDiskRequest created ? await WarnOfNamesakeAsync(caller, task, created.Name.Trim()) : task;
        }
        catch (OperationCanceledException cancelled)
        {
            throw Refusal.Conflict(cancelled.Message);
        }
    });

    public async Task<TaskReply> TaskAsync(Caller caller, string task, TimeSpan wait)
    {
        wait = wait < LongestWait ? wait : LongestWait;
        if (!IsOwn(task))
        {
            return await ForAsync(caller, async (_, own) => await At(own, task).TaskAsync(task, wait));
        }
        await Task.WhenAny(board.EndOf(task), Task.Delay(wait));
        return WithDetails(board.Find(task) ?? throw Unknown(task));
    }

    public async Task<TaskReply> CancelAsync(Caller caller, string task) => IsOwn(task)
        ? WithDetails(board.Cancel(task) ?? throw Unknown(task))
        : await ForAsync(caller, async (_, own) => await At(own, task).CancelTaskAsync(task));

    /// <summary>A name is unique only in its domain, but commands without <c>--domain</c> refuse one that several domains have.</summary>
    async Task<TaskReply> WarnOfNamesakeAsync(Caller caller, TaskReply task, string name)
    {
        var others = await DiskCatalog.OtherDomainsAsync(ContextOf(caller) with { Domains = readDomains() }, self);
        List<string> notes =
        [
            .. others.Where(other => other.Volumes.Any(volume => volume.Alias == name))
                .Select(other => $"warning: domain '{other.Domain}' also has a disk named '{name}', so commands need --domain for both"),
        ];
        if (notes is [])
        {
            return task;
        }
        var known = task.Details ?? new([]);
        return task with { Details = known with { Notes = [.. known.Notes, .. notes] } };
    }

    /// <summary>As for a command without <c>--domain</c>, a new name must be free in all domains unless the caller names one.</summary>
    async Task RefuseNamesakeAsync(WorkflowContext context, DiskRequest request)
    {
        var name = (request as CreateDiskRequest)?.Name ?? (request as CloneDiskRequest)?.Name;
        if (name is null || !request.IsDomainImplied)
        {
            return;
        }
        foreach (var (domain, volumes) in await DiskCatalog.OtherDomainsAsync(context with { Domains = readDomains() }, self))
        {
            DiskCatalog.RefuseTakenName(name.Trim(), volume: null, volumes, $" in domain '{domain}'",
                $"Choose another name, or begin the path with {DomainPath.Prefix}DOMAIN to use it in both domains.");
        }
    }

    bool IsOwn(string task) => TaskId.Parse(task) == new TaskId(TaskOwner.Sequence, HostId);

    static NodeClient At(NodeClient own, string task) => own.Toward(TaskId.Parse(task).Host?.ToString());

    static Refusal Unknown(string task) =>
        Refusal.NotFound($"task {task} was not found. A restart of its node interrupts it; repeat the command to complete it.");

    async Task<TaskReply> StartAsync(Caller caller, WorkflowContext context, NodeClient own, DiskRequest request)
    {
        try
        {
            var others = (request as SnapshotDiskRequest)?.With ?? [];
            foreach (var disk in request is GuestRequest or HostGuestsRequest ? [] : others.Prepend(request.Disk))
            {
                await ShortPrefixRule.CheckAsync(own, disk, onlyReads: request is CloneDiskRequest);
            }
            await RefuseNamesakeAsync(context, request);
            return DiskRunner.SequenceOf(request) is { } kind
                ? await BeginAsync(caller, own, kind, request)
                : await new DiskSteps(context, own).BeginAsync(request);
        }
        catch (Refusal refused)
        {
            await new RepeatedRequests(own).ReleaseAsync(request, refused);
            throw;
        }
    }

    /// <summary>Starts a task with several steps, unless a host is already doing the same work.</summary>
    async Task<TaskReply> BeginAsync(Caller caller, NodeClient own, string kind, DiskRequest request)
    {
        var name = request switch
        {
            CloneDiskRequest or CompactDiskRequest => (await DiskCatalog.FindAsync(own, request.Disk)).Alias,
            // The disk of an interrupted move may have left already.
            MoveDiskRequest => (await Refusal.OrNullAsync(() => own.AskAsync(new GetVolumeRequest(request.Disk))))?.Alias,
            _ => null,
        };
        var guest = request is GuestRequest whole ? await guests.CheckAsync(ForGuests(ContextOf(caller)), whole) : null;
        var (subject, goal) = request switch
        {
            CloneDiskRequest asked => (asked.Disk, $"{asked.Snapshot}@{asked.Name}"),
            MoveDiskRequest asked => (asked.Disk, asked.To),
            GuestRequest asked => (guest?.Guest.Name ?? asked.Disk, $"{RequestDigest.Of(asked with { Disk = "" })}"),
            HostGuestsRequest asked => (MigrationHosts.Find(await node.HostsAsync(), asked.Disk).Name,
                $"{RequestDigest.Of(asked with { Disk = "" })}"),
            DrainDomainRequest asked => (node.Status().Domain, string.Join(' ', (asked.To ?? []).Order())),
            DrainLunRequest asked => (asked.Device ?? throw Refusal.Invalid("specify the LUN as 'device'."), ""),
            _ => (request.Disk, ""),
        };
        var digest = $"{RequestId.UuidOf($"{node.Status().Domain}\n{kind}\n{subject}\n{goal}"):N}"[..16];
        var id = TaskId.OfSequence(HostId, digest);
        var same = guest?.Claims is not null ? await guests.FindEqualAsync(ForGuests(ContextOf(caller)), guest, (GuestRequest)request, id)
            : (await PoolHosts.TasksAsync(ContextOf(caller), own, host => host.DiskTasksAsync()))
                .Find(other => !other.HasEnded && other.Task.EndsWith(digest, StringComparison.Ordinal));
        if (same is not null)
        {
            return same;
        }
        // H37: a host that has given up waiting for this one may have done the work by now.
        request.Abandoned.ThrowIfCancellationRequested();
        foreach (var expired in details.Keys.Where(task => board.Find(task) is null))
        {
            details.TryRemove(expired, out _);
        }
        var begun = board.Begin(id, kind, subject, null, (bar, stop) => WorkAsync(caller, request, id, bar, stop));
        name = request is GuestRequest ? TaskList.SubjectOf(subject, SnapshotOf(request)) : name;
        board.SetSubject(id, name);
        return WithDetails(begun with { Subject = name });
    }

    static string? SnapshotOf(DiskRequest request) => request switch
    {
        SnapshotGuestRequest asked => asked.Name,
        RevertGuestRequest asked => asked.Snapshot,
        DeleteGuestSnapshotRequest asked => asked.Snapshot,
        _ => null,
    };

    async Task<object> WorkAsync(Caller caller, DiskRequest request, string id, IProgress<double> bar, CancellationToken stop)
    {
        var progress = details[id] = new DiskProgress(bar);
        var context = ContextOf(caller, waitsForFailover: true) with { Domains = readDomains(), Progress = progress, Stop = stop };
        if (request is CloneDiskRequest or CompactDiskRequest or GuestRequest)
        {
            context = context with { OnStep = step => progress.Change(now => now with { Steps = [.. now.Steps ?? [], step] }) };
        }
        await using var own = context.Connect(self);
        try
        {
            if (request is HostGuestsRequest many)
            {
                await guests.MoveAllAsync(ForGuests(context), many);
                await new RepeatedRequests(own).FinishAsync(request, null);
                return new object();
            }
            var result = request is GuestRequest whole ? await guests.RunAsync(ForGuests(context), whole, id)
                : (await new DiskRunner(context, own).RunAsync(request)).Result;
            await new RepeatedRequests(own).FinishAsync(request, result);
            return result ?? new object();
        }
        catch (WorkCancelledException step)
        {
            // A user may have cancelled the current step instead of the whole task.
            progress.Note(step.Message);
            board.Cancel(id);
            throw;
        }
        catch (Refusal failed)
        {
            // The client may be gone by now.
            node.History.Note(Node.Hosting.NodeEvents.Of(board.Find(id)! with { State = "failed", Error = failed.Message }));
            await new RepeatedRequests(own).ReleaseAsync(request, failed);
            throw;
        }
    }

    WorkflowContext ForGuests(WorkflowContext context) =>
        (context with { Domains = readDomains(), Own = new(node, self) }).WithDomainAt(self);

    TaskReply WithDetails(TaskReply task) => task with { Details = details.GetValueOrDefault(task.Task)?.Details ?? new([]) };

    /// <summary>Every client acts for the caller, so that no step on a disk runs with the node's own rights.</summary>
    public static WorkflowContext ContextOf(Caller caller, bool waitsForFailover = false)
    {
        ConnectNode asNode = (url, timeout, spm) => new NodeClient(url, timeout, spm: spm) { WaitsForFailover = waitsForFailover };
        return new((url, timeout, spm) => asNode(url, timeout, spm).For(caller)) { ConnectAsNode = asNode, Caller = caller };
    }

    async Task<T> ForAsync<T>(Caller caller, Func<WorkflowContext, NodeClient, Task<T>> act)
    {
        var context = ContextOf(caller);
        await using var own = context.Connect(self);
        return await act(context, own);
    }
}
