namespace OvirtSpm.Workflows.Disks;

/// <summary>H13: starts a running guest's snapshots or backups in several domains, and leads them through one pause.</summary>
sealed class SharedInstant(WorkflowContext context) : IAsyncDisposable
{
    readonly List<NodeClient> nodes = [];
    readonly List<RunningGuest> tasks = [];

    /// <summary>Whether the guest was frozen, and for how long it was paused.</summary>
    public GuestProgress? Leader { get; private set; }

    /// <summary>Runs during the pause, for disks that have no task.</summary>
    public Func<Task>? WhilePaused { get; init; }

    /// <param name="parts">Each domain's node, the guest's host unless it is that node's, and the work.</param>
    /// <returns>The tasks, in the order of the parts. Each has its instant, and goes on by itself.</returns>
    public async Task<IReadOnlyList<RunningGuest>> TakeAsync(IReadOnlyList<(string Url, string? On, GuestWork Work)> parts)
    {
        try
        {
            var leader = await PrepareAsync(parts[0].Url, parts[0].On, parts[0].Work with { Instant = InstantRole.Leader });
            foreach (var (url, on, work) in parts.Skip(1))
            {
                var shared = work is GuestWork.Backup backup && leader.Socket is { } socket
                    ? backup with { Socket = socket, StopsServer = true } : work;
                await PrepareAsync(url, on, shared with { Instant = InstantRole.Follower });
            }
            await AdvanceAsync(tasks[0], 1);
            var others = WhilePaused?.Invoke() ?? Task.CompletedTask;
            await Task.WhenAll([others, .. tasks.Skip(1).Select(follower => AdvanceAsync(follower, 1))]);
            Leader = await AdvanceAsync(tasks[0], 2);
            return tasks;
        }
        catch (Exception failed) when (failed is Refusal or OperationCanceledException)
        {
            await Task.WhenAll(tasks.Select(task => task.CancelAsync()));
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in nodes)
        {
            await node.DisposeAsync();
        }
    }

    async Task<GuestProgress> PrepareAsync(string url, string? on, GuestWork work)
    {
        nodes.Add(context.Connect(url));
        var node = await nodes[^1].OnAsync(on);
        tasks.Add(new RunningGuest(context, node, await node.BeginAsync(work with { Id = work.Id ?? Guid.NewGuid() })));
        context.OnStep(tasks[^1].Reply.Task);
        return await AdvanceAsync(tasks[^1], 0);
    }

    async Task<GuestProgress> AdvanceAsync(RunningGuest task, int stage)
    {
        while (true)
        {
            context.Stop.ThrowIfCancellationRequested();
            var reply = await task.Node.AdvanceAsync(task.Reply.Task, stage);
            if (reply.Guest?.Stage > stage)
            {
                return reply.Guest;
            }
            if (reply.HasEnded)
            {
                await task.FollowAsync();
                throw Refusal.Unavailable($"task {reply.Task} was interrupted, so the guest's disks do not show one instant. Try again.");
            }
        }
    }
}
