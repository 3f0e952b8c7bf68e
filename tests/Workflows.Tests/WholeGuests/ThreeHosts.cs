using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>A domain with its SPM on host1, operators on host2 and host3, and the guest <c>vm</c> with two disks and no host.</summary>
/// <remarks>Each disk holds one number. It is 1 at first, and after a restore.</remarks>
sealed class ThreeHosts(BackupWorld world) : IGuestOperations, ICallers, IAsyncDisposable
{
    readonly GuestOperations product = new();
    readonly List<SteppedRun> runs = [];

    /// <summary>The only run that is not waiting.</summary>
    SteppedRun? moving;

    byte writes;

    public static GuestRequest Restore { get; } = new HoldGuestRequest(Guid.Empty);

    public BackupWorld World => world;

    public TestNode Spm => world.Nodes[0];

    public TestNode Second { get; private set; } = null!;

    public TestNode Third { get; private set; } = null!;

    public TestNode[] All => [Spm, Second, Third];

    public ModelGuest Guest { get; private set; } = null!;

    /// <summary>False lets the nodes run their tasks as the product does.</summary>
    public bool IsStepped { get; set; } = true;

    public static async Task<ThreeHosts> StartAsync()
    {
        var hosts = new ThreeHosts(await BackupWorld.StartAsync());
        hosts.Second = await hosts.Spm.StartFollowerAsync(2, hosts, hosts);
        hosts.Third = await hosts.Spm.StartFollowerAsync(3, hosts, hosts);
        await hosts.AddGuestAsync();
        return hosts;
    }

    /// <summary>Call this before the first write. The backup is also valid after a reset.</summary>
    public Task BackUpAsync() => world.BackUpAsync(world.Nightly("first"));

    /// <summary>Begins again with an empty domain.</summary>
    public async Task ResetAsync()
    {
        await Spm.ResetAsync();
        world.Connect();
        await AddGuestAsync();
    }

    /// <summary>Shows a host as fenced to the others, although its node goes on. Null shows all hosts as live.</summary>
    public void Fence(TestNode? fenced)
    {
        foreach (var node in All)
        {
            node.OtherHosts.Clear();
            node.OtherHosts.AddRange(All.Except([node])
                .Select(other => other == fenced ? other.AsHost() with { State = "dead", Fenced = true } : other.AsHost()));
        }
    }

    /// <summary>Gives a command to a host, and lets it run to its first step.</summary>
    /// <returns>The new run, or the one that the command has joined.</returns>
    public async Task<SteppedRun> BeginAsync(TestNode host, GuestRequest request)
    {
        SteppedRun run;
        if (request is HoldGuestRequest)
        {
            runs.Add(moving = run = new(request, host));
            _ = run.RunAsync(new TestCommand(host).Context, context => world.RollBackAsync("vm", context: context));
        }
        else
        {
            await using var node = new NodeClient(host.Url);
            var task = await node.BeginAsync(request with { Disk = "vm" });
            run = runs.FindLast(one => one.TaskId == task.Task)!;
        }
        await run.PauseAsync();
        await SettleAsync(run);
        return run;
    }

    /// <inheritdoc cref="SteppedRun.StepAsync"/>
    public async Task StepAsync(SteppedRun run, Exception? failure = null)
    {
        await (moving = run).StepAsync(failure);
        await SettleAsync(run);
    }

    public async Task StepToAsync(SteppedRun run, string step)
    {
        while (!run.IsAt(step))
        {
            Assert.False(run.HasEnded, $"{run} has ended before '{step}': {run.Failure}");
            await StepAsync(run);
        }
    }

    /// <returns>Null if the operation has succeeded.</returns>
    public async Task<Exception?> FinishAsync(SteppedRun run)
    {
        while (!run.HasEnded)
        {
            await StepAsync(run);
        }
        return run.Failure;
    }

    public async Task RunAsync(TestNode host, GuestRequest request) => Assert.Null(await FinishAsync(await BeginAsync(host, request)));

    /// <inheritdoc cref="SteppedRun.Die"/>
    public async Task KillAsync(SteppedRun run)
    {
        run.Die();
        await SettleAsync(run);
    }

    /// <summary>The guest starts, writes the next number to its disks and its UEFI variables, and stops.</summary>
    public async Task WriteAsync()
    {
        (Guest.Run, Guest.Firmware) = (Guid.NewGuid(), ++writes);
        var volumes = await Spm.VolumesAsync();
        foreach (var id in Guest.Disks.Values)
        {
            await ((CellImages)Spm.Imager.Content).WriteAsync(ChainOf(volumes, id, null)[0], 0, writes);
        }
    }

    /// <returns>The numbers on the disks of a guest or of its snapshot. The LUN is read through each chain.</returns>
    public async Task<List<int>> ReadAsync(ModelGuest guest, string? snapshot = null)
    {
        var volumes = await Spm.VolumesAsync();
        List<int> numbers = [];
        foreach (var id in guest.Disks.Values)
        {
            numbers.Add(Math.Max(1, (int)(await ((CellImages)Spm.Imager.Content).ReadAsync(ChainOf(volumes, id, snapshot)))[0]));
        }
        return numbers;
    }

    /// <returns>Each as <c>NAME STATE</c>.</returns>
    public async Task<List<string>> SnapshotsAsync()
    {
        await using var node = new NodeClient(Spm.Url);
        return [.. (await node.GuestSnapshotsAsync("vm")).Select(one => $"{one.Name} {one.State}")];
    }

    public ValueTask<Caller?> FindAsync(Socket connection) => new(new Caller(Role.Admin, "root"));

    public Task<TaskReply?> TryForwardAsync(WorkflowContext context, GuestRequest request) => product.TryForwardAsync(context, request);

    public Task<GuestRecordReply?> CheckAsync(WorkflowContext context, GuestRequest request) => product.CheckAsync(context, request);

    public Task<TaskReply?> FindEqualAsync(WorkflowContext context, GuestRecordReply guest, GuestRequest request, string task) =>
        product.FindEqualAsync(context, guest, request, task);

    public Task MoveAllAsync(WorkflowContext context, HostGuestsRequest request) => product.MoveAllAsync(context, request);

    public async Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request, string task)
    {
        if (!IsStepped || request is HoldGuestRequest)
        {
            return await product.RunAsync(context, request, task);
        }
        var run = new SteppedRun(Plain(request), (TestNode)context.Own!.Service) { TaskId = task };
        runs.Add(run);
        VolumeReply? top = null;
        await run.RunAsync(context, async stepped => top = await product.RunAsync(stepped, request, task));
        return top;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var run in runs.Where(run => !run.HasEnded))
        {
            run.Die();
            await run.StepAsync(Refusal.Unavailable("the test has ended."));
        }
        await Second.DisposeAsync();
        await Third.DisposeAsync();
        await world.DisposeAsync();
    }

    /// <summary>The request as the operator has given it.</summary>
    static GuestRequest Plain(GuestRequest request) => request with { Disk = Restore.Disk, Request = null, Abandoned = default };

    List<ImageLayer> ChainOf(IReadOnlyList<VolumeReply> volumes, string id, string? snapshot)
    {
        var disk = DiskSummary.Of(volumes).Single(one => one.Top.DiskId == id && VolumePart.IsTop(one.Top));
        var top = snapshot is null ? disk.Top : disk.Snapshots.Single(layer => layer.Alias == $"{disk.Name}@{snapshot}");
        var work = Spm.Term.Work;
        return [.. work.Chain(work.Find(top.Volume)).Select(work.Layer)];
    }

    async Task AddGuestAsync()
    {
        (Guest, writes) = (await world.AddGuestAsync("vm", 0, 0), 1);
        Guest.Host = null;
        foreach (var node in All)
        {
            (node.Definitions, node.GuestControl) = (Spm.Definitions, Spm.GuestControl);
            node.Domains = new TestCommand(node).Context.Domains;
        }
        Spm.BeforeChange = request => AttemptGate.AttemptOf((request as ITaskRequest)?.Request) is not null && IsStepped
            ? moving!.WaitAsync(SteppedRun.InSpm) : Task.CompletedTask;
        Fence(null);
    }

    /// <summary>Waits for the SPM's tasks, and for the node's task of a run that is over.</summary>
    async Task SettleAsync(SteppedRun run)
    {
        await Spm.SettleAsync();
        if (!run.HasEnded && !run.IsKilled || run.IsSettled)
        {
            return;
        }
        run.IsSettled = true;
        await using var node = new NodeClient(run.Host.Url);
        var tasks = run.TaskId is { } own ? [own]
            : (await node.DiskTasksAsync()).Where(task => task.Kind == "guest-restore").Select(task => task.Task);
        foreach (var task in tasks)
        {
            Assert.True((await node.TaskAsync(task, Hang.Limit)).HasEnded);
        }
    }
}
