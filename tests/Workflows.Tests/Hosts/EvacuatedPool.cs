using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.Hosts;

/// <summary>Three nodes, of which host2 has the guests at first. Their migrations, stops and starts only change a list.</summary>
sealed class EvacuatedPool : IGuestOperations, ICallers, IGuestDefinitions, IAsyncDisposable
{
    public TestNode[] Nodes { get; private set; } = [];

    public TestNode Source => Nodes[1];

    public List<Vm> Guests { get; } = [];

    /// <summary>Runs in each migration's task, and may fail it.</summary>
    public Func<Vm, CancellationToken, Task> OnMigration { get; set; } = (_, _) => Task.CompletedTask;

    /// <summary>Of the last evacuation or return.</summary>
    public DiskTaskDetails Details { get; private set; } = new([]);

    public static async Task<EvacuatedPool> StartAsync(params Vm[] guests)
    {
        var (pool, spm) = (new EvacuatedPool(), await TestNode.StartAsync());
        pool.Nodes = [spm, await spm.StartFollowerAsync(2, pool, pool), await spm.StartFollowerAsync(3, pool, pool)];
        pool.Guests.AddRange(guests);
        foreach (var node in pool.Nodes)
        {
            var host = new Host(pool, node.HostName);
            (node.Definitions, node.GuestControl, node.RunningGuests) = (pool, host, host);
        }
        pool.Introduce();
        return pool;
    }

    public void Introduce(Func<HostReply, HostReply>? change = null)
    {
        foreach (var node in Nodes)
        {
            node.OtherHosts.Clear();
            node.OtherHosts.AddRange(Nodes.Except([node]).Select(other => other.AsHost()).Select(change ?? (host => host)));
        }
    }

    /// <returns>Why the task has failed; null if it has succeeded.</returns>
    public Task<string?> EvacuateAsync(bool restartOthers = false, CancellationToken stop = default) =>
        RunAsync(new EvacuateHostRequest("host3") { RestartOthers = restartOthers }, stop);

    /// <inheritdoc cref="EvacuateAsync"/>
    public async Task<string?> RunAsync(HostGuestsRequest request, CancellationToken stop = default)
    {
        var context = new TestCommand().Context with { Stop = stop };
        await using var node = context.Connect(Nodes[0].Url);
        try
        {
            await new DiskRunner(context, node).FollowAsync(await node.BeginAsync(request with { Disk = "host2" }));
            return null;
        }
        catch (Refusal failed)
        {
            return failed.Message;
        }
        finally
        {
            Details = context.Progress.Details;
        }
    }

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() =>
        Task.FromResult<IReadOnlyList<DefinitionReply>>([.. Guests.Where(guest => guest.IsRegistered).Select(guest => guest.Describe())]);

    public Task<DefinitionStepReply> StepAsync(DefinitionStep step) =>
        Task.FromResult(new DefinitionStepReply(Find(step.Guest).Describe()));

    public Task<RecordStepReply> StepAsync(string guest, RecordStep step) =>
        Task.FromResult(new RecordStepReply(new(Find(guest).Describe(), [], [], IsDefinedHere: true)));

    public ValueTask<Caller?> FindAsync(Socket connection) => new(new Caller(Role.Admin, "root"));

    public Task<TaskReply?> TryForwardAsync(WorkflowContext context, GuestRequest request) =>
        new GuestOperations().TryForwardAsync(context, request);

    public Task<GuestRecordReply?> CheckAsync(WorkflowContext context, GuestRequest request) => Task.FromResult<GuestRecordReply?>(null);

    public Task<TaskReply?> FindEqualAsync(WorkflowContext context, GuestRecordReply guest, GuestRequest request, string task) =>
        throw new NotSupportedException();

    public Task MoveAllAsync(WorkflowContext context, HostGuestsRequest request) => throw new NotSupportedException();

    public async Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request, string task)
    {
        var guest = Find(request.Disk);
        await OnMigration(guest, context.Stop);
        if (guest.Failure is { } failure)
        {
            throw failure;
        }
        guest.Host = guest.CanMigrate ? ((MigrateGuestRequest)request).To : throw Refusal.Conflict("it has a PCI device.");
        context.Progress.Change(details => details with { Host = guest.Host });
        return null;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
        {
            await node.DisposeAsync();
        }
    }

    Vm Find(string guest) => Guests.Single(one => $"{one.Uuid}" == guest);

    public sealed record Vm(string Name, bool IsRegistered = true, bool CanMigrate = true)
    {
        public Guid Uuid { get; } = Guid.NewGuid();

        public Refusal? Failure { get; init; }

        public string? Host { get; set; } = "host2";

        public string State { get; set; } = DefinitionReply.Running;

        public string? Home { get; set; }

        public bool? AwaitsReturn { get; set; }

        /// <summary>The only host that can start it; null for all.</summary>
        public string? Needs { get; init; }

        public DefinitionReply Describe() => new(Name, Uuid, "", State, Host, "1", [])
        {
            Wanted = State, Home = Home, AwaitsReturn = AwaitsReturn,
        };
    }

    sealed class Host(EvacuatedPool pool, string name) : IGuestCommands, IRunningGuests
    {
        public RunningGuestsReply List() => new(
            [.. In(DefinitionReply.Running).Select(guest => new RunningGuestReply(guest.Uuid, guest.Name, 1))],
            [.. In(DefinitionReply.Saved).Select(guest => guest.Name)]);

        public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) => ChangeAsync(guest, found =>
        {
            found.Host = (found.Needs ?? name) == name ? name : throw Refusal.Conflict("it lacks the device.");
            (found.State, found.AwaitsReturn) = (DefinitionReply.Running, null);
        });

        public Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request) =>
            ChangeAsync(guest, found => (found.State, found.AwaitsReturn) = (DefinitionReply.Stopped, request.UntilReturn));

        public Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request) =>
            ChangeAsync(guest, found => found.Home = request.Home);

        public Task<bool> IsKnownAsync(string guest) => Task.FromResult(false);

        public Task<bool> MayHaveSavedGuestsAsync() => Task.FromResult(false);

        public Task<List<HostReply>> ChooseAsync(
            string guest, IReadOnlyList<string>? allowed, string? to, bool force, Action<string> note) => throw new NotSupportedException();

        public Task<HostLoadReply> LoadAsync(string? guest) => throw new NotSupportedException();

        public Task<IReadOnlyList<GuestRunReply>> RunsAsync(string? guest) => throw new NotSupportedException();

        public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) => throw new NotSupportedException();

        public Task<DefinitionReply> RereadAsync(string guest) => throw new NotSupportedException();

        public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) => throw new NotSupportedException();

        IEnumerable<Vm> In(string state) => pool.Guests.ToList().Where(guest => guest.Host == name && guest.State == state);

        Task<DefinitionReply> ChangeAsync(string guest, Action<Vm> change)
        {
            change(pool.Find(guest));
            return Task.FromResult(pool.Find(guest).Describe());
        }
    }
}
