using System.Diagnostics.Metrics;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Leases;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Monitor;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Activation.Mapped;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

/// <summary>One host beside the SPM: member of the pool, with its activator; the SPM's answers are the test's.</summary>
sealed class TestHost : IVolumeServer, IClusterTransport
{
    readonly ManualClock clock = new();

    TestHost(MemoryLun lun, PoolDomain domain, int hostId, IDeviceMapper? mapper, bool holds, bool auto)
    {
        var mapped = mapper is null ? null : new VolumeMaps(mapper, mapsNew: true, clock) { HoldsNew = holds, IsOptional = auto };
        (Lun, Domain) = (lun, domain);
        var identity = new HostIdentity(hostId, $"host{hostId}", $"/{hostId}", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://127.0.0.1:1", "test");
        Membership = new Membership(domain, identity, new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero), clock, new TestChoice());
        Maps = new ActivationMaps(domain, hostId, identity.MapOwner) { IsMapped = slot => mapped?.StillMaps(domain.Latest, slot) ?? false };
        var active = new ActiveVolumes();
        var exporter = new VolumeExporter(
            domain, Maps, active, this, volume => new GrowthCallback((wanted, stop) => AskForHeld(volume, wanted, stop)), "/run",
            TimeSpan.FromSeconds(20), clock, new ExportMetrics(new Meter("test")), Log) { Mapped = mapped };
        Activator = new VolumeActivator(domain, Membership, Maps, active, exporter, clock, Log);
        Segments = new SegmentLoader(domain, active);
        Machine = identity.MapOwner;
        Probe = new StorageProbe(domain.Uuid, Membership, Maps, active);
        Growth = new VolumeGrowth(
            domain, Membership, active, this, () => new LeaderRoute.There(1, "spm", "http://spm"), GrowthPolicy.Default);
    }

    public MemoryLun Lun { get; }
    public PoolDomain Domain { get; }
    public Membership Membership { get; }
    public ActivationMaps Maps { get; }
    public MapOwner Machine { get; }
    public VolumeActivator Activator { get; }
    public SegmentLoader Segments { get; }
    public VolumeGrowth Growth { get; }
    public StorageProbe Probe { get; }
    public ListLogger Log { get; } = new();
    public List<long> Asked { get; } = [];
    public Func<Guid, ExtendVolumeRequest, ExtendVolumeReply> Spm { get; set; } = (_, _) => throw Refusal.Unavailable("no SPM");

    /// <summary>What a held write asks for.</summary>
    public Func<Guid, long, CancellationToken, Task<GrowthAnswer>> AskForHeld { get; set; } = (_, _, _) => Task.FromResult(GrowthAnswer.Later);

    /// <param name="mapper">The kernel of its machine, when it maps volumes.</param>
    /// <param name="holds">What comes behind the end of those waits.</param>
    public static async Task<TestHost> JoinAsync(
        MemoryLun lun, int hostId, IDeviceMapper? mapper = null, bool holds = false, bool auto = false, ILun? all = null)
    {
        var host = new TestHost(lun, await PoolDomain.OpenAsync(all ?? lun), hostId, mapper, holds, auto);
        var join = host.Membership.JoinAsync(CancellationToken.None);
        await host.PassUntilDoneAsync(join);
        return host;
    }

    public void Pass(TimeSpan time) => clock.Pass(time);

    /// <summary>Lets the clock go on until it is done.</summary>
    public async Task PassUntilDoneAsync(Task work)
    {
        while (await Task.WhenAny(work, Task.Delay(5)) != work)
        {
            Pass(TimeSpan.FromMilliseconds(100));
        }
        await work;
    }

    /// <summary>What ending a server waits for.</summary>
    public Task ServerEnds { get; set; } = Task.CompletedTask;

    /// <summary>Servers that were ended.</summary>
    public int Ended { get; private set; }

    /// <summary>Who has every served volume open.</summary>
    public List<string> Programs { get; } = [];

    /// <summary>The programs that have lost one volume, by its name.</summary>
    public Dictionary<string, string[]> Outlived { get; } = [];

    /// <summary>The volumes whose users may never write again, and whether that concerns only the writers.</summary>
    public List<(string Volume, bool WritersOnly)> Denied { get; } = [];

    public IReadOnlyList<string> FormerUsers(string socketPath) =>
        [.. Programs, .. Outlived.GetValueOrDefault(Path.GetFileNameWithoutExtension(socketPath), [])];

    Dictionary<string, bool> Explicit { get; } = [];

    public bool IsExplicit(string socketPath) => Explicit.GetValueOrDefault(socketPath);

    public void SetExplicit(string socketPath, bool isExplicit) => Explicit[socketPath] = isExplicit;

    public IServedVolume Serve(string socketPath, INbdExport export) => new Served(socketPath, this);

    /// <summary>The same host id, membership and volumes as a node of its own that is running.</summary>
    public HostNode Node()
    {
        var volumes = Volumes();
        return new(Membership, new LeaderState(Membership, clock), volumes, volumes.Guests, clock, Log);
    }

    public VolumeGroupHost Volumes()
    {
        var guests = new GuestService(
            _ => throw new IOException("no monitors here"), _ => null, Growth, Probe, GrowthPolicy.Default, clock, new MonitorInstruments(new Meter("test")), Log);
        return new(Domain, Membership, Maps, Activator, guests, Growth, new MarkingImager(Lun), clock, new TestChoice(), new PoolCounters(), Log);
    }

    public Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop)
    {
        Asked.Add(request.SizeBytes);
        return Task.FromResult(Spm(Guid.Parse(request.Volume), request));
    }

    sealed class Served(string path, TestHost host) : IServedVolume
    {
        public string SocketPath => path;

        public Task<IReadOnlyList<string>> UsersAsync(TimeSpan timeout) => Task.FromResult(host.FormerUsers(path));

        public void ForgetUsers() => host.Programs.Clear();

        public void ForgetUsersOf(IServedVolume top, bool isClosing) => host.Outlived.Remove(Path.GetFileNameWithoutExtension(path));

        public void DenyWriting(bool writersOnly) => host.Denied.Add((Path.GetFileNameWithoutExtension(path), writersOnly));

        public ValueTask DisposeAsync()
        {
            host.Ended++;
            return new(host.ServerEnds);
        }
    }
}
