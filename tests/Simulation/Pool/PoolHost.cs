using System.Diagnostics.Metrics;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.DataPath;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Leases;
using OvirtSpm.Monitor;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Node.Roles;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Power;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Storage.Block.Spm.Terms;

namespace OvirtSpm.Simulation.Pool;

/// <summary>One machine running the product's own node on the simulated LUN, clock and network, with its guests and its Watchdog.</summary>
internal sealed class PoolHost
{
    /// <summary>R31: how long a guest's write waits for its volume to grow.</summary>
    public static readonly TimeSpan HoldLimit = TimeSpan.FromSeconds(20);

    private readonly PoolWorld world;
    private readonly TimeSpan clockOffset;
    private readonly int clockRate;
    private readonly ClockStop clocks;
    private readonly SortedDictionary<string, SimGuest> guests = new(StringComparer.Ordinal);
    private readonly KeptWithdrawal withdrawal = new();
    private SimProcess? process;
    private CancellationTokenSource stopping = new();
    private Guid machine, boot;
    private Guid? forgottenMachine;
    private bool waitedForFormerLife;

    public PoolHost(PoolWorld world, int id)
    {
        (this.world, Id) = (world, id);
        clockOffset = TimeSpan.FromMilliseconds(world.Choice.Pick(2_000_000_000, "clock offset") + 1000);
        clockRate = world.Choice.Pick(801, "clock rate, ppm") - 400;
        (machine, boot) = (RandomIdentity.Guid(world.Choice), RandomIdentity.Guid(world.Choice));
        clocks = new ClockStop(world.Scheduler);
        Path = new SimPath(id, world.Disk, world.Scheduler, world.Choice);
        Watchdog = new SimWatchdog(world, this);
        SparesDeposed = id != world.Options.SparesNothing;
    }

    public int Id { get; }

    public string Url => $"http://host{Id}";

    public Guid Boot => boot;

    /// <summary>R62: its next stop is for a restart.</summary>
    public bool IsRestarting { get; set; }

    public SimPath Path { get; }

    public SimWatchdog Watchdog { get; }

    /// <summary>When the watchdog reset this machine, on the world's clock.</summary>
    public List<TimeSpan> Resets { get; } = [];

    public HostNode? Node { get; private set; }

    /// <summary>Each life of its program has another one.</summary>
    public TimeProvider? Clock { get; private set; }

    /// <summary>The domain as its present process has opened it.</summary>
    public PoolDomain? Domain { get; private set; }

    /// <summary>R55: its access to the volume of an upload.</summary>
    public DelegatedLun? Delegated { get; private set; }

    /// <summary>Asks for space for the volumes it serves.</summary>
    public VolumeGrowth? Growth { get; private set; }

    /// <summary>Larger than the pool's for a host that was set up differently.</summary>
    public LeaseTiming? OwnTiming { get; set; }

    /// <summary>R36: whether its next start marks the host id.</summary>
    public bool SparesDeposed { get; set; }

    /// <summary>R41: the version that its next start writes into its host record.</summary>
    public string Release { get; set; } = "1.6.0";

    /// <summary>R41: whether its main domain has the newest pool version.</summary>
    public bool HasMainRisen { get; set; } = true;

    public IEnumerable<SimGuest> Guests => guests.Values;

    public bool IsUp => process is { IsDead: false };

    /// <summary>The machine was reset and has not booted yet.</summary>
    public bool IsOff { get; private set; }

    public bool IsFrozen => process is { IsFrozen: true };

    /// <summary>What happens to this host at the very moment it issues a write of some kind; null: nothing.</summary>
    public PoolAim? Aim { get; set; }

    /// <summary>How many others it reaches, as it said last on the LUN.</summary>
    public (ulong Sequence, int Count) Reaches { get; set; }

    /// <summary>Volumes a killed process left served: its map entries must keep them until its next life has looked.</summary>
    public IReadOnlyList<string> LeftServed { get; private set; } = [];

    /// <summary>Its entry was cleared in order, perhaps by a later life than the one that was killed.</summary>
    public void NoLongerServes(string volume) => LeftServed = [.. LeftServed.Where(left => left != volume)];

    /// <summary>The verbs of the SPM, if this host is it and its program runs.</summary>
    public BlockStoragePool? Pool => process is { IsDead: false, IsFrozen: false } ? (BlockStoragePool?)Node?.Pool : null;

    /// <summary>Its program would write as SPM if it were asked now, asleep or not: what Exclusion is about.</summary>
    public SpmTerm? LeadingTerm => IsUp && Node?.SpmRole?.Term is SpmTerm term && term.Fence.MayWrite() ? term : null;

    /// <summary>It is in a term as SPM, whose fence may be closed already.</summary>
    public bool HasTerm => Node?.SpmRole?.Term is not null && IsUp;

    /// <summary>It has the SPM lease or is taking it, asleep or not.</summary>
    public bool HasRole => IsUp && Node?.Role is RoleName.Leading or RoleName.Campaigning or RoleName.Draining;

    /// Of its present life.
    public VolumeActivator? Activator { get; private set; }

    private DiskClaims Claims { get; set; } = DiskClaims.WithoutFencing;

    /// <summary>Activates a volume for writing, as a user does.</summary>
    public Task ActivateAsync(string volume) =>
        NeedingDiskAsync(() => Claims.RunAsync(() => Activator!.ActivateAsync(volume, readOnly: false)));

    /// <summary>C12: how many requests that need a disk are running in this process.</summary>
    public int DiskRequests { get; private set; }

    public async Task NeedingDiskAsync(Func<Task> request)
    {
        DiskRequests++;
        try
        {
            await request();
        }
        finally
        {
            DiskRequests--;
        }
    }

    /// <summary>How often an SPM has asked this host to reread the metadata.</summary>
    public int ViewRequests { get; private set; }

    public Task<DeviceViewReply> ViewAsync(DeviceViewRequest request)
    {
        ViewRequests++;
        return Node?.Volumes.Reading.AnswerAsync(request, null, CancellationToken.None)
            ?? throw Refusal.Unavailable($"host {Id} is starting");
    }

    public bool Serves(string volume) => IsUp && Activator?.Find(Guid.Parse(volume)) is not null;

    public bool IsMetadata(long offset) => world.Metadata.IsMetadata(offset);

    public SimGuest GuestOf(string volume)
    {
        if (!guests.TryGetValue(volume, out var guest))
        {
            guests.Add(volume, guest = new SimGuest(world, this, volume));
        }

        return guest;
    }

    public void StopGuest(string volume)
    {
        if (guests.Remove(volume, out var guest))
        {
            guest.Stop();
        }
    }

    public void Start()
    {
        if (IsUp)
        {
            return;
        }

        (stopping, waitedForFormerLife, IsOff, DiskRequests) = (new CancellationTokenSource(), false, false, 0);
        var life = process = new SimProcess(world.Scheduler);
        life.Post(() => Observe(life, stopping.Token));
    }

    public void Freeze() => process!.Freeze();

    public void Thaw()
    {
        clocks.End();
        process!.Thaw();
    }

    /// <summary>A hypervisor pauses the machine: its program, all its clocks and its watchdog stand still, and none of them can know.</summary>
    public void Pause()
    {
        clocks.Begin();
        process!.Freeze();
    }

    /// <summary>What this host says now may have been true a while ago.</summary>
    public bool SleptJustNow => process?.ThawedTicks == world.Scheduler.NowTicks;

    public void Suspend()
    {
        process!.Freeze();
        Path.Suspend();
        Watchdog.Sleep();
    }

    public void Resume()
    {
        Path.Heal();
        process!.Thaw();
    }

    /// <summary>SIGTERM: hands over and ends.</summary>
    public void Stop() => process!.Post(stopping.Cancel);

    /// <summary>The program dies; what it queued in the kernel still lands.</summary>
    public void Kill()
    {
        LeftServed = [.. guests.Values.Where(guest => guest.IsServed).Select(guest => guest.Volume)];
        process!.Kill();
        Node = null;
        world.Trace(Id, "killed");
    }

    /// <summary>The machine dies with everything it queued and every guest on it.</summary>
    public void Reset()
    {
        clocks.End();
        process!.Kill();
        (Node, LeftServed, boot, IsOff) = (null, [], RandomIdentity.Guid(world.Choice), true);
        guests.Clear();
        Watchdog.Disarm();
        world.Trace(Id, "reset");
        if (Path.Reset())
        {
            world.Stats.TornWrites++;
        }
    }

    /// <summary>A new machine gets the host id after 'spm host forget', unless the old one has rejoined meanwhile.</summary>
    public void ReplaceMachine()
    {
        Reset();
        if (new HostRecordStore(world.Domain).ReadAsync(Id).GetAwaiter().GetResult().Newest is null)
        {
            (forgottenMachine, machine) = (machine, RandomIdentity.Guid(world.Choice));
            world.Stats.Replacements++;
        }

        RestartAfter(TimeSpan.FromSeconds(1));
    }

    /// <summary>Started again after a while, whatever the kernel still has of the last life: R7 is the program's own business.</summary>
    public void RestartAfter(TimeSpan delay)
    {
        var gone = process;
        world.Scheduler.After(delay, () =>
        {
            if (process == gone)
            {
                Start();
            }
        });
    }

    /// <summary>Runs code as this host's program.</summary>
    public void Post(Action act) => process?.Post(act);

    private async void Observe(SimProcess life, CancellationToken stop)
    {
        try
        {
            await RunAsync(life, stop);
            world.Trace(Id, "ended");
        }
        catch (Exception failure) when (failure is IOException or Refusal)
        {
            // As in production: a start that is refused ends the program, and whoever supervises it starts it again.
            world.Trace(Id, $"ended: {failure.Message}");
        }
        catch (Exception failure)
        {
            world.Fail($"host {Id} threw {failure}");
        }

        if (life == process && !life.IsDead)
        {
            Kill();
            RestartAfter(TimeSpan.FromSeconds(1 + world.Choice.Pick(5, "restarted by its supervisor")));
        }
    }

    private async Task RunAsync(SimProcess life, CancellationToken stop)
    {
        var clock = new SimClock(world.Scheduler, life, clockOffset, clockRate, clocks);
        Watchdog.Begin(clock);
        var lun = new SimLun(Path, life) { Refused = OnLockRefused };
        var domain = Domain = await PoolDomain.OpenAsync(lun);
        var identity = new HostIdentity(Id, $"host{Id}", "/state", machine, boot, Url, Release) { SparesDeposed = SparesDeposed };
        // C14: the forgotten machine starts with its saved host id just while its successor's node restarts.
        if (forgottenMachine is { } old && (await new HostRecordStore(domain).ReadAsync(Id)).Newest?.MachineId == machine
            && await new HostIdOwnership(domain, identity with { MachineId = old }).IsRecordedAsync())
        {
            world.Fail($"C14, R48: a forgotten machine takes host id {Id} from its successor");
        }

        var killTimer = world.Options.HasKillTimer ? new SimKillTimer(world, this, life, clock) : null;
        var kind = world.Options.HasWatchdog ? WatchdogKind.Device : WatchdogKind.None;
        var guard = new DeadlineEnforcer(kind, Watchdog, killTimer, domain.Timing.Expiry, new LeaseTrace(world, Id));
        var membership = new Membership(domain, identity, OwnTiming ?? domain.Timing, clock, world.Choice, guard: guard);
        var leader = new LeaderState(membership, clock);
        // Only the SPM's own host gets another one fenced here; the others learn of it from the metadata.
        var fences = new FenceRequests(
            domain, membership, leader.Route, (_, _) => throw Refusal.NotFound("no route"), clock, Log);
        var maps = new ActivationMaps(domain, Id, identity.MapOwner);
        using var meter = new Meter("simulation");
        var extent = domain.Group.ExtentSizeBytes;
        var policy = GrowthPolicy.Default with { ExtentBytes = extent, MinimumChunkBytes = extent, MinimumWatermarkBytes = extent / 2 };
        var active = new ActiveVolumes();
        var growth = Growth = new VolumeGrowth(domain, membership, active, world.Network.From(this, life, clock), leader.Route, policy)
        {
            Ids = new RequestIds(Id, RandomIdentity.Guid(world.Choice)),
        };
        var exporter = new VolumeExporter(
            domain, maps, active, new SimServer(this, life), volume => growth.ForHeldWrites(volume, _ => world.Stats.Grown++), "/run",
            HoldLimit, clock, new ExportMetrics(meter), Log);
        var activator = Activator = new VolumeActivator(domain, membership, maps, active, exporter, clock, Log);
        var guestService = new GuestService(
            _ => throw new IOException("no monitors here"), _ => null, growth, new StorageProbe(domain.Uuid, membership, maps, active),
            policy, clock, new MonitorInstruments(meter), Log);
        var imager = new SimImager(world, this, lun, new QemuTransfer(domain, new SimServer(this, life), "/run", clock));
        (Clock, Delegated) = (clock, new DelegatedLun(domain, maps, () => membership.Generation, imager));
        var power = new SimFence(world, this, life, clock);
        var off = world.Options.WatchesPower ? new OffWatch(domain, membership, power, leader.Route, clock, Log) : null;
        var volumes = new VolumeGroupHost(
            domain, membership, maps, activator, guestService, growth, imager, clock, world.Choice,
            new PoolCounters(), Log)
        {
            Power = power, OffWatch = off,
            AskHost = (url, request) => world.Network.AskAsync(
                this, life, clock, url, peer => peer.ViewAsync(request), CancellationToken.None),
            Claims = Claims = world.Options.IsQuick ? new DiskClaims(fences.TryAsync) : DiskClaims.WithoutFencing,
        };
        var node = Node = new HostNode(membership, leader, volumes, guestService, clock, Log)
        {
            Network = world.Options.HasProbes ? new SimSight(world, this, membership, clock) : null,
            HasMainRisen = () => Task.FromResult(HasMainRisen), IsRestarting = () => IsRestarting,
            WithdrawalStore = withdrawal,
            Peers = world.Options.HasPreferences ? new LostNotices() : null,
        };
        _ = off?.RunAsync(node.Loops, CancellationToken.None);
        _ = world.Options.IsQuick || off is not null ? AnnounceAsync(membership, clock) : null;
        await node.RunAsync(() => LeftServed = [], stop);
    }

    /// <summary>Writes a member record after each join, as the node's messaging service does.</summary>
    private async Task AnnounceAsync(Membership membership, TimeProvider clock)
    {
        for (var announced = (0ul, false); ; await Coordination.Pause.ForAsync(TimeSpan.FromSeconds(1), clock, CancellationToken.None))
        {
            try
            {
                if (membership is { IsValid: true, Generation: var generation, Keeper.Beats: var beats }
                    && (generation, beats) != announced)
                {
                    await membership.PublishMemberAsync(sequence => new MemberRecord(
                        world.Domain.Superblock.Pool, Id, generation, sequence, machine, new string('0', 64), "", 0)
                    {
                        Beats = beats, HasSeparateNetworks = world.Options.HasSeparateNetworks,
                    });
                    announced = (generation, beats);
                }
            }
            catch (IOException)
            {
                // Written again in a second.
            }
        }
    }

    private void OnLockRefused()
    {
        if (!waitedForFormerLife)
        {
            waitedForFormerLife = true;
            world.Stats.RestartsWithQueuedIo++;
            world.Trace(Id, "waits for writes of its former life");
        }
    }

    private LineLog Log => new((_, line) => world.Trace(Id, line));

    /// <summary>It outlasts a reboot, as it does in a state directory that is not in /run.</summary>
    private sealed class KeptWithdrawal : IWithdrawalStore
    {
        private WithdrawalRecord? kept;

        public WithdrawalRecord? Read() => kept;

        public void Write(WithdrawalRecord record) => kept = record;
    }
}
