using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Guests.Live;

/// <summary>The node, as work on its guests sees it.</summary>
/// <param name="Node">Its answers, with hooks.</param>
/// <param name="PeerAt">The node of another host, by its URL.</param>
/// <param name="Connect">To a Unix socket.</param>
sealed record LiveHost(
    Membership Membership, ILiveVolumes Volumes, Func<IReadOnlyList<ActiveVolumeReply>> Active, GuestService Guests, Func<INodeService> Node, Func<LeaderRoute> Leader,
    Func<string, IPeerNode> PeerAt, Func<string, IQmpTransport> Connect, TaskNotes Notes, TimeProvider Clock, ILogger Log)
{
    static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(300);

    readonly DecisionStore verdicts = new(Membership.Ground);

    public int Id => Membership.Identity.HostId;

    public required DiskLinks Links { get; init; }

    public required QemuAccess QemuAccess { get; init; }

    public required PoolHooks Hooks { get; init; }

    /// <summary>Called with a guest's address when a task on it has settled.</summary>
    public Func<string, Task> Settled { get; set; } = _ => Task.CompletedTask;

    /// <summary>The active volume that QEMU reaches by a path.</summary>
    public Guid? VolumeAt(string path) => Volumes.At(Links.Resolve(path));

    /// <summary>The node ends. Its tasks stop where they are, and its next life goes on.</summary>
    public CancellationToken Ending { get; set; }

    public ActiveVolumeReply? Find(Guid volume) => Active().FirstOrDefault(active => active.Volume == $"{volume}");

    public Task PauseAsync(TimeSpan time) => Task.Delay(time, Clock, Ending);

    /// <summary>The caller does not dispose of it.</summary>
    public IStoragePool Spm() => Leader() switch
    {
        LeaderRoute.Here here => here.Pool,
        LeaderRoute.There there => PeerAt(there.Url),
        var nobody => throw Refusal.NotLeader(((LeaderRoute.Nobody)nobody).Why),
    };

    /// <summary>Until an SPM has answered.</summary>
    public async Task AskSpmAsync(GuestTask task, LiveStep step)
    {
        DiagnosticLog.Tasks.Debug($"requesting step {step.GetType().Name} from the SPM");
        for (step = step with { Task = task.Id, Devices = Volumes.Devices }; ; await PauseAsync(AskAgainAfter))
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
        static bool IsTransient(Refusal refusal) => refusal.Silence is not null
            || refusal is { Code: RefusalCode.NotLeader or RefusalCode.OutcomeUnknown } or { Reason: FailoverReasons.NoSpm };
    }

    public Task<bool> IsDecidedAsync(GuestTask task) => verdicts.HasAsync(Id, task.Operation);

    /// <summary>G2: writes the verdict, or takes it back.</summary>
    public Task DecideAsync(GuestTask task, bool isDecided)
    {
        Ending.ThrowIfCancellationRequested();
        DiagnosticLog.Tasks.Debug($"{(isDecided ? "recording" : "clearing")} the commit decision");
        return verdicts.ChangeAsync(Id, Membership.Generation, all => isDecided ? all.Union([task.Operation]) : all.Except([task.Operation]));
    }

    /// <summary>Says that this life knows marks, and forgets the verdicts that the SPM acted on while this host was away.</summary>
    public async Task AnnounceAsync(ulong generation, Func<ulong, bool> isRunning)
    {
        var all = await Volumes.ReadAsync();
        var open = all.Where(volume => volume.Mark?.Host == Id).Select(volume => volume.Mark!.Operation).ToHashSet();
        var isSure = !all.Any(volume => volume.Has(VolumeProblemKind.UnreadableSlot));
        await verdicts.ChangeAsync(Id, generation, known => known.Where(one => !isSure || open.Contains(one) || isRunning(one)), mayBeLost: isSure && open.Count == 0);
    }

    /// <summary>An older node would give a marked volume to a guest.</summary>
    public async Task RefuseOlderHostsAsync()
    {
        foreach (var host in (await Node().HostsAsync()).Where(host => host is { State: "live", Url.Length: > 0 } && host.HostId != Id))
        {
            for (var looks = 0; !await verdicts.IsWrittenAsync(host.HostId, host.Generation); looks++)
            {
                // One that has just joined writes it in a moment.
                await PauseAsync(AskAgainAfter);
                if (looks == 10)
                {
                    throw Refusal.Conflict($"host '{host.Name}' runs a version that does not support operations on running guests. "
                        + "Upgrade it, or stop its node; nothing was changed.");
                }
            }
        }
    }

    /// <summary>G3: QEMU waits for all writes of a disk before it switches, and answers nobody meanwhile.</summary>
    /// <returns>Null when it may be told to.</returns>
    public string? WhyNoSwitch(IEnumerable<Guid> disks) =>
        !Membership.IsValid ? "this node does not hold its host id."
        : Leader() is LeaderRoute.Nobody nobody ? nobody.Why
        : disks.Any(disk => Find(disk) is { HeldWrites: > 0 }) ? "guest writes are waiting for space."
        : null;

    /// <summary>Waits for up to 8 T while the SPM role is moving. The guest must not be frozen meanwhile.</summary>
    public async Task AwaitSpmAsync()
    {
        var began = Clock.GetTimestamp();
        while (Membership.IsValid && Leader() is LeaderRoute.Nobody && Clock.GetElapsedTime(began) < Membership.Timing.Expiry)
        {
            await PauseAsync(AskAgainAfter);
        }
    }

    /// <exception cref="Refusal">It does not come within a usual extend's time.</exception>
    public async Task AwaitCalmAsync(IReadOnlyList<Guid> disks, bool isFrozen = false)
    {
        await (isFrozen ? Task.CompletedTask : AwaitSpmAsync());
        for (var looks = 0; WhyNoSwitch(disks) is { } why; looks++)
        {
            if (looks == 100)
            {
                throw Refusal.Unavailable($"{why} Nothing was changed; try again.");
            }
            await PauseAsync(TimeSpan.FromMilliseconds(20));
        }
    }
}
