using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Watches;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Guests.Live;

/// <summary>The parts of the node that operations on running guests depend on.</summary>
/// <param name="Node">The node's own service; requests to it run the hooks.</param>
/// <param name="PeerAt">The node of another host, by its URL.</param>
/// <param name="Connect">Creates a QMP transport for a Unix socket path.</param>
sealed record LiveHost(
    Membership Membership, ILiveVolumes Volumes, Func<IReadOnlyList<ActiveVolumeReply>> Active, GuestService Guests, Func<INodeService> Node, Func<LeaderRoute> Leader,
    Func<string, IPeerNode> PeerAt, Func<string, IQmpTransport> Connect, TaskNotes Notes, TimeProvider Clock, ILogger Log)
{
    static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(300);

    readonly DecisionStore decisions = new(Membership.ControlArea);

    public int Id => Membership.Identity.HostId;

    public required BackgroundLoops Loops { get; init; }

    public required DiskLinks Links { get; init; }

    public required QemuAccess QemuAccess { get; init; }

    public required ILibvirtDomains Libvirt { get; init; }

    /// <summary>Null on a host that cannot read images.</summary>
    public VolumeOps.Copies.IDelegatedStorage? Images { get; init; }

    public OwedThaws Thaws
    {
        get => LazyInitializer.EnsureInitialized(ref field, () => new OwedThaws(this, new GuestSearch(this).AgentAtAsync));
        set;
    }

    public required UpgradeProgress Upgrades { get; init; }

    public required PoolHooks Hooks { get; init; }

    /// <summary>Called with a guest's address when a task on it has settled.</summary>
    public Func<string, Task> Settled { get; set; } = _ => Task.CompletedTask;

    /// <summary>The active volume that QEMU reaches by a path.</summary>
    public Guid? VolumeAt(string path) => Volumes.At(Links.Resolve(path));

    /// <exception cref="Refusal">One of the volumes is not served yet, so nothing shows whether a guest uses it.</exception>
    public void RefusePostponed(IEnumerable<VolumeInfo> volumes)
    {
        if (volumes.FirstOrDefault(volume => Volumes.IsPostponed(volume.Uuid)) is { } waiting)
        {
            throw Refusal.Unavailable(
                $"volume {waiting.Alias ?? waiting.Name} stays active until this host can read its device again. See 'spm status'.");
        }
    }

    /// <summary>Cancelled when the node stops. Tasks are then interrupted, and resumed after its restart.</summary>
    public CancellationToken Ending { get; set; }

    /// <summary>The node is closing its volumes, so a paused job must stay paused.</summary>
    public bool IsStopping { get; set; }

    public ActiveVolumeReply? Find(Guid volume) => Active().FirstOrDefault(active => active.Volume == $"{volume}");

    /// <summary>Lets libvirt's QEMU open those of the volumes that this node serves over NBD.</summary>
    public void AdmitToSockets(IEnumerable<VolumeInfo> volumes)
    {
        var layers = volumes.IntersectBy(Active().Select(active => active.Volume), volume => $"{volume.Uuid}").Select(Volumes.Present);
        layers.Where(layer => layer.IsSocket).ToList().ForEach(QemuAccess.Admit);
    }

    public Task PauseAsync(TimeSpan time) => Task.Delay(time, Clock, Ending);

    /// <summary>Returns the current SPM's pool. The caller must not dispose of it.</summary>
    public IStoragePool Spm() => Leader() switch
    {
        LeaderRoute.Here here => here.Pool,
        LeaderRoute.There there => PeerAt(there.Url),
        var none => throw Refusal.NotLeader(((LeaderRoute.None)none).Why),
    };

    /// <summary>
    /// Sends a step to the SPM. Except for the End step, it retries across failovers until an SPM replies or the task is cancelled.
    /// </summary>
    public async Task AskSpmAsync(GuestTask task, LiveStep step)
    {
        DiagnosticLog.Tasks.Debug($"requesting step {step.GetType().Name} from the SPM");
        for (step = step with { Task = task.Id, Devices = Volumes.Devices }; ; await PauseAsync(RetryDelay))
        {
            try
            {
                await Spm().AskAsync(step);
                task.Waits(null);
                return;
            }
            catch (Refusal unsure) when (step is not LiveStep.End && !task.IsCancelled && IsTransient(unsure))
            {
                task.Waits(unsure.Reason == FailoverReasons.Interim ? unsure.Message : "no SPM is responding.");
            }
        }
        static bool IsTransient(Refusal refusal) => refusal.TransportError is not null
            || refusal is { Code: RefusalCode.NotLeader or RefusalCode.OutcomeUnknown } or { Reason: FailoverReasons.NoSpm };
    }

    public Task<bool> IsDecidedAsync(GuestTask task) => decisions.HasAsync(Id, task.Operation);

    /// <summary>G2: records or retracts the commit decision.</summary>
    public Task DecideAsync(GuestTask task, bool isDecided)
    {
        Ending.ThrowIfCancellationRequested();
        DiagnosticLog.Tasks.Debug($"{(isDecided ? "recording" : "clearing")} the commit decision");
        return decisions.ChangeAsync(
            Id, Membership.Generation, all => isDecided ? all.Union([task.Operation]) : all.Except([task.Operation]));
    }

    /// <summary>
    /// Announces that this generation of the host supports marks, and drops the commit decisions that the SPM acted on while the host was
    /// down.
    /// </summary>
    public async Task AnnounceAsync(ulong generation, Func<ulong, bool> isRunning)
    {
        var all = await Volumes.ReadAsync();
        var open = all.Where(volume => volume.Mark?.Host == Id).Select(volume => volume.Mark!.Operation).ToHashSet();
        var isSure = !all.Any(volume => volume.Has(VolumeProblemKind.UnreadableSlot));
        await decisions.ChangeAsync(Id, generation, known => known.Where(one => !isSure || open.Contains(one) || isRunning(one)),
            mayBeLost: isSure && open.Count == 0);
    }

    /// <summary>G3: QEMU drains a disk's writes before it switches chains, and is unresponsive until they complete.</summary>
    /// <returns>Why a switch could block now; null if it is safe.</returns>
    public string? WhyNoSwitch(IEnumerable<Guid> disks) =>
        !Membership.IsValid ? "this node does not hold its host id."
        : Leader() is LeaderRoute.None none ? none.Why
        : disks.Any(disk => Find(disk) is { HeldWrites: > 0 }) ? "guest writes are waiting for space."
        : null;

    /// <summary>Waits for up to 8 T while the SPM role is moving. The guest must not be frozen meanwhile.</summary>
    public async Task AwaitSpmAsync()
    {
        var began = Clock.GetTimestamp();
        while (Membership.IsValid && Leader() is LeaderRoute.None && Clock.GetElapsedTime(began) < Membership.Timing.Expiry)
        {
            await PauseAsync(RetryDelay);
        }
    }

    /// <exception cref="Refusal">Switching did not become safe within about 2 s, which is enough for a normal extend.</exception>
    public async Task AwaitSwitchableAsync(IReadOnlyList<Guid> disks, bool isFrozen = false)
    {
        await (isFrozen ? Task.CompletedTask : AwaitSpmAsync());
        for (var polls = 0; WhyNoSwitch(disks) is { } why; polls++)
        {
            if (polls == 100)
            {
                throw Refusal.Unavailable($"{why} Nothing was changed; try again.");
            }
            await PauseAsync(TimeSpan.FromMilliseconds(20));
        }
    }
}
