using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using OvirtSpm.Api.Channels;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests;

/// <summary>A node of a domain on a LUN in memory: the product's API, tasks and SPM, without leases or QEMU.</summary>
sealed class TestNode : INodeService
{
    public const string Name = "host1";

    /// <summary>Small, so that a move has little to copy.</summary>
    const long ExtentBytes = 4L << 20;

    static readonly ConcurrentDictionary<Guid, Task<MemoryLun>> formatted = [];

    readonly Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    readonly Guid domain;
    readonly MemoryLun empty;
    readonly WebApplication server;
    BlockStoragePool pool = null!;
    LunReader reader = null!;
    NodeTasks tasks = null!;
    TestNode? leader;

    /// <summary>The default of 2 s would judge the machine's speed.</summary>
    static TestNode() => Environment.SetEnvironmentVariable("SPM_DOMAIN_TIMEOUT", $"{Hang.Limit.TotalSeconds:0}");

    TestNode(Guid domain, MemoryLun empty, TransferDelegate? onOtherHost, IGuestOperations? operations = null, ICallers? callers = null)
    {
        (this.domain, this.empty) = (domain, empty);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        Url = $"http://{listener.LocalEndPoint}";
        Channels = new NodeChannels(this, onOtherHost, memory => SharesMemory ? SharedMemory.TryOpen(memory) : null, TimeProvider.System);
        server = ApiServer.Build(listener, this, settings: new ApiServerOptions(callers)
        {
            Disks = new DiskService(this, Url, () => Domains, operations ?? new GuestOperations()), Channels = Channels,
            Guests = new WholeGuestService(this, Url, () => Domains),
        });
    }

    public string Url { get; }

    /// <summary>The domains of this node's host, as far as its API knows them.</summary>
    public DomainSet Domains { get; set; } = new([]);

    public string HostName { get; set; } = Name;

    public int HostId { get; private init; } = 1;

    /// <summary>Announces each request that the API serves.</summary>
    public System.Diagnostics.DiagnosticListener Diagnostics => server.Services.GetRequiredService<System.Diagnostics.DiagnosticListener>();

    /// <summary>Delays a short change that the API has already admitted.</summary>
    public Func<IPoolRequest, Task> BeforeChange { get; set; } = _ => Task.CompletedTask;

    /// <summary>Runs before each request that only reads the domain.</summary>
    public Func<IPoolRequest, Task> BeforeRead { get; set; } = _ => Task.CompletedTask;

    /// <summary>The kind of storage that the node's status reports.</summary>
    public string Kind { get; set; } = "block";

    /// <summary>Makes this node follow another one, for the requests that only the SPM serves.</summary>
    public string? SpmUrl { get; set; }

    public IChannels Channels { get; }

    /// <summary>Off by default, because the tests that interrupt a command at each request would take much longer.</summary>
    public bool SharesMemory { get; set; }

    public TestTerm Term { get; private set; } = null!;

    public MarkingImager Imager { get; private set; } = null!;

    /// <summary>Answers a request in place of the pool, or fails it. Null leaves the request to the pool.</summary>
    public Func<IPoolRequest, object?> Intercept { get; set; } = _ => null;

    /// <summary>The hosts besides this one.</summary>
    public List<HostReply> OtherHosts { get; } = [];

    public List<GuestReply> Watched { get; } = [];

    public List<ActiveVolumeReply> Active { get; } = [];

    public TestHosts Hosts => field ??= new(this);

    IHostService INodeService.Hosts => Hosts;

    public ITaskService Tasks => tasks;

    public IDiskTransfers Transfers { get; private set; } = null!;

    public IGuestTasks? GuestTasks { get; set; }

    public ILibvirtGuests? Libvirt { get; set; }

    public IGuestDefinitions? Definitions { get; set; }

    public IGuestCommands? GuestControl { get; set; }

    public IRunningGuests? RunningGuests { get; set; }

    /// <summary>The version in the node's host record.</summary>
    public string? Build { get; set; }

    public IBackupAges? Backups { get; set; }

    public IPoolHistory History => NoHistory.Instance;

    /// <param name="number">Distinguishes the domains of one test.</param>
    public static async Task<TestNode> StartAsync(int number = 1, TransferDelegate? onOtherHost = null)
    {
        var domain = new Guid(number, 0x1111, 0x2222, [0x33, 0x33, 4, 4, 4, 4, 4, 4]);
        var node = new TestNode(domain, await formatted.GetOrAdd(domain, _ => TestDomain.LunAsync(domain, ExtentBytes)), onOtherHost);
        await node.ResetAsync();
        await node.server.StartAsync();
        return node;
    }

    /// <summary>Starts the node of another host, which reads this domain itself, and leaves its changes to this node.</summary>
    public async Task<TestNode> StartFollowerAsync(int hostId, IGuestOperations operations, ICallers callers)
    {
        var node = new TestNode(domain, empty, null, operations, callers)
        {
            leader = this, HostId = hostId, HostName = $"host{hostId}", SpmUrl = Url,
        };
        node.ForgetTasks();
        await node.server.StartAsync();
        return node;
    }

    /// <summary>Continues with an empty domain at the same address, which is much faster than starting another node.</summary>
    public async Task ResetAsync()
    {
        Term = await TestDomain.LeadAsync(empty.Copy());
        reader = new LunReader(Term.Lun);
        Imager = new MarkingImager(Term.Lun);
        var identity = new HostIdentity(1, Name, "/1", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "", "test");
        var timing = new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero);
        var member = new Membership(Term.Domain, identity, timing, TimeProvider.System, new TestChoice());
        var choice = new TestChoice((ulong)domain.GetHashCode());
        pool = new BlockStoragePool(
            Term.Term, Term.Maps, member, Imager, choice, TimeProvider.System, new PoolCounters(), new ListLogger());
        ForgetTasks();
        Intercept = _ => null;
        Watched.Clear();
        Active.Clear();
    }

    /// <summary>Leaves only the journal's record of each task, as after a failover.</summary>
    public void ForgetTasks()
    {
        tasks = new NodeTasks(() => pool, new RequestIds(1, Guid.NewGuid()), TimeProvider.System);
        Transfers = new NodeTransfers(tasks, () => pool, TimeProvider.System);
    }

    public async Task StopAnsweringAsync()
    {
        await server.StopAsync();
        listener.Dispose();
    }

    public Task<IReadOnlyList<VolumeReply>> VolumesAsync() => AskAsync(new ListVolumesRequest());

    /// <summary>Waits for the SPM's tasks, which continue when their client dies.</summary>
    public async Task SettleAsync()
    {
        foreach (var task in tasks.List().Where(task => task.Kind is not ("upload" or "download" or "departure")))
        {
            await tasks.GetAsync(task.Task, TimeSpan.FromSeconds(30));
        }
    }

    public async Task<T> AskAsync<T>(IPoolRequest<T> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        if (leader is not null)
        {
            return await leader.AskAsync(request, progress, stop);
        }
        if (Intercept(request) is T answer)
        {
            return answer;
        }
        if (request is AddGrantRequest grant)
        {
            // The domain has no certificate authority, and its API accepts a move without a token.
            return (T)(object)new GrantReply(1, grant.Name, grant.Role, default, grant.Ends, grant.By, Pin: null);
        }
        if (request.OnlyReads)
        {
            await BeforeRead(request);
            var read = await reader.AskAsync(request, progress, stop);
            // The reader does not report a disk's writer.
            if (read is SnapshotsReply disk && Active.Exists(one => one.Volume == disk.Volume))
            {
                return (T)(object)(disk with { Host = 1 });
            }
            return read;
        }
        if (request is ITaskRequest { IsLong: true } work)
        {
            return await tasks.EndOfAsync<T>(tasks.Begin(work));
        }
        await BeforeChange(request);
        return await pool.AskAsync(request, progress, stop);
    }

    public StatusReply Status() => new(
        $"{domain}", HostId, HostName, leader is null ? "leading" : "following", 1, 1, LeaseMarginSeconds: 5, 1, Name, leader?.Url ?? Url,
        null, null, 1, 0, "none", 12.5, 0, 0, 0, [.. Active], [],
        new SpaceReply(10, 5, 3, null, null, 1, 85) { State = "active" }, Kind: Kind);

    public HostReply AsHost() =>
        new(HostId, $"host{HostId}", "live", 1, Url, leader is null ? "spm" : "hsm", 0, "none", Build, 0, Maintenance: false, "node");

    public Task<IReadOnlyList<HostReply>> HostsAsync() => Task.FromResult<IReadOnlyList<HostReply>>([AsHost(), .. OtherHosts]);

    public IReadOnlyList<GuestReply> Guests() => Watched;

    public Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null) => Task.FromResult(SpmUrl);

    public EventNoticeReply Take(EventNotice notice) => throw new NotSupportedException();

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false) =>
        throw new NotSupportedException();

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) => throw new NotSupportedException();

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => throw new NotSupportedException();

    public Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name) => throw new NotSupportedException();

    public string Metrics() => "";

    public async ValueTask DisposeAsync()
    {
        await StopAnsweringAsync();
        await server.DisposeAsync();
    }
}
