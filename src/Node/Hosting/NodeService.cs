using OvirtSpm.Api.Channels;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Node.Hosting;

/// <summary>Implements the API for the node of a shared domain.</summary>
sealed class NodeService : INodeService
{
    readonly HostNode node;
    readonly GrowthRefusals? refused;
    readonly Func<string> metrics;
    readonly NodeTasks tasks;
    readonly NodeTransfers transfers;
    readonly RequestHandlers reading;

    readonly NodeEvents events;

    readonly PoolHooks hooks;

    /// <param name="refused">The extends that were refused to this host's guests.</param>
    /// <param name="ids">Generates ids for requests that have none.</param>
    /// <param name="history">The queue for the event log; null if the node records no events.</param>
    /// <param name="hooks">The hooks to run around changes; null for none.</param>
    /// <param name="guestParts">Creates the guest services, which send their own requests through this instance.</param>
    /// <param name="createMemory">See <see cref="NodeTasks.CreateMemory"/>.</param>
    public NodeService(
        HostNode node, GrowthRefusals? refused, Func<string> metrics, RequestIds ids, HistoryQueue? history = null, PoolHooks? hooks = null,
        Func<INodeService, GuestParts>? guestParts = null, Func<ISharedMemory?>? createMemory = null)
    {
        this.hooks = hooks ?? PoolHooks.None;
        (this.node, this.refused, this.metrics) = (node, refused, metrics);
        events = new NodeEvents(node.ControlArea, history, node.Clock);
        tasks = new NodeTasks(Leading, ids, node.Clock, ended => History.Note(NodeEvents.Of(ended)))
        {
            CreateMemory = createMemory ?? (() => null),
        };
        transfers = new NodeTransfers(tasks, Leading, node.Clock);
        Hosts = new HostService(node);
        reading = node.Volumes.Reading
            .On((EventsRequest asked) => events.AnswerAsync(asked))
            // This route needs no authentication, so serve it from memory, without I/O.
            .On((AuthorityRequest _) => Task.FromResult(node.RemoteAuth?.Trusted ?? throw Refusal.Unavailable(
                "this node does not have the pool's CA key yet. Try again in a few seconds; 'spm status' reports any problem.")));
        GuestParts = guestParts?.Invoke(this);
        if (GuestParts?.Libvirt.Definitions.Restarts.Withdrawn is { } withdrawn)
        {
            node.Withdrawal.Guests = withdrawn;
            node.Volumes.RecordStopsWith(withdrawn);
        }
    }

    IControlArea ControlArea => node.ControlArea;

    public IHostService Hosts { get; }

    public bool RestartsGuests { get; init; }

    public ITaskService Tasks => tasks;

    public GuestParts? GuestParts { get; }

    public IGuestTasks? GuestTasks => GuestParts?.Tasks;

    public IAttachments? Attachments => GuestParts?.Attachments;

    public ILibvirtGuests? Libvirt => GuestParts?.Libvirt;

    public IGuestDefinitions? Definitions => GuestParts?.Libvirt.Definitions;

    public IGuestCommands? GuestControl => GuestParts?.Libvirt.Definitions.Control;

    public IRunningGuests? RunningGuests => GuestParts?.Libvirt.Definitions.Restarts.Running;

    public IMigrationArrivals? Arrivals => GuestParts?.Migrations?.Arrivals;

    public IMigrationSource? Migrations => GuestParts?.Migrations;

    public IRestartTarget? RestartTarget => GuestParts?.Libvirt.Definitions.Restarts.Target;

    public IDiskTransfers Transfers => transfers;

    public TransferDelegate? TransferDelegate { get; init; }

    public IPoolHistory History => node.History;

    public EventNoticeReply Take(EventNotice notice) => events.Take(notice);

    public StatusReply Status()
    {
        var seen = node.SpmRole?.Leader;
        var record = seen is { OwnerId: > 0 } ? node.Membership.RecordOf(seen.OwnerId, seen.Generation) : null;
        var (term, silence) = (node.SpmRole?.Term, node.Leader.Search.SilenceOf(node.SpmRole));
        var margin = node.Membership.Keeper?.Deadline.Margin.TotalSeconds ?? double.NegativeInfinity;
        // R50: report the SPM's address only once it is verified, because clients send transfers straight to it.
        var spmUrl = record is not null && node.Clones?.Objection(record) is null ? record.Url : null;
        var space = node.Pool?.Space();
        var warnings = NodeWarnings.Of(node, refused, space, GuestParts?.Warnings ?? []);
        return new StatusReply(
            ControlArea.Uuid.ToString(), node.Membership.Identity.HostId, node.Membership.Identity.Name,
            node.Role.ToString().ToLowerInvariant(),
            node.Membership.Keeper?.Generation, term?.Fence.Epoch, Math.Round(Math.Max(margin, 0), 3),
            seen is { IsFree: false, OwnerId: > 0 } ? seen.OwnerId : null, record?.Name, spmUrl,
            term?.Seqno, space?.FreeBytes,
            ControlArea.Timing.IoTimeout.TotalSeconds, ControlArea.Timing.WatchdogTimeout.TotalSeconds, node.Membership.Guard.Watchdog.Name,
            ControlArea.Timing.FailoverBound.TotalSeconds,
            node.Counters.Commits, node.Counters.Requests, node.Counters.StaleWrites,
            node.Volumes.Active, [.. warnings.Select(warning => warning.Text)], space is { } now ? SpaceDescription.Describe(now, node.Space?.Watch) : null,
            node.Volumes.Multipaths,
            node.Membership.Identity.Url, NodeAddress.IsForOwnHostOnly(node.Membership.Identity.Url),
            silence?.Silent is { } silent ? Math.Round(silent.TotalSeconds, 1) : null, silence?.IsElsewhere ?? false,
            Time: DateTimeOffset.UtcNow, Ranked: warnings, DataPath: node.DataPath,
            Kind: ControlArea.Kind, DeposedHostId: term?.Fence.Deposed, LeaderMayBeDeposed: silence?.MayBeDeposed ?? false,
            PendingUpgrades: GuestParts?.Libvirt.Upgrades.Describe())
        {
            RestartingSeconds = node.RestartingFor is { } restarting ? Math.Round(restarting.TotalSeconds, 1) : null,
            JoinedSeconds = node.JoinedFor is { } joined ? Math.Round(joined.TotalSeconds, 1) : null,
            VacantSeconds = node.SpmRole?.VacantFor is { } vacant ? Math.Round(vacant.TotalSeconds, 1) : null,
            WhyNoSuccessor = silence?.WhyNoSuccessor,
            Encryption = node.Volumes.Encryption,
            PoolVersion = node.Membership.Version.Current,
            RequiresTls = node.Membership.Identity.RequiresTls,
            LeaderRequiresTls = record is not null && node.Messages?.TlsOf(record.Host, record.Generation) == "only",
        };
    }

    public async Task<StatusReply> ReadStatusAsync()
    {
        await node.Leader.WhenSpmCheckedAsync(limit: TimeSpan.FromSeconds(3));
        return Status();
    }

    public async Task<IReadOnlyList<HostReply>> HostsAsync()
    {
        await node.Membership.RefreshRecordsAsync();
        var own = node.Membership.Identity.HostId;
        return node.Membership.Keeper?.Hosts.Snapshot() is { Count: > 0 }
            ? KnownHosts()
            // Before joining, this host has observed no renewals. List the held host ids, with an unknown state for all but its own.
            : [.. (await HostWatch.HeldAsync(ControlArea)).Where(holder => holder.IsReadable).Select(holder => Describe(
                holder.HostId, $"{holder.Lease!.Resource}", holder.Lease.OwnerGeneration, holder.HostId == own && node.Membership.IsValid ? HostState.Live : HostState.Unknown, TimeSpan.Zero))];
    }

    public IReadOnlyList<HostReply> KnownHosts() =>
    [
        .. (node.Membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.Generation > 0 && !node.Membership.IsForgotten(host))
            .Select(host => Describe(host.Id, $"{host.Name}", host.Generation, host.State, host.UnchangedFor)),
    ];

    public async Task<IReadOnlySet<int>?> HeldHostIdsAsync() =>
        (await HostWatch.HeldAsync(ControlArea)).Select(holder => holder.HostId).ToHashSet();

    HostReply Describe(int id, string leaseName, ulong generation, HostState state, TimeSpan unchanged)
    {
        var (record, leader) = (node.Membership.RecordOf(id, generation), node.SpmRole?.Leader);
        var leads = leader is { IsFree: false } && leader.OwnerId == id && leader.Generation == generation;
        var claims = node.Volumes.Layers.Claims;
        bool? reached = node.Messages?.Reaches.TryGetValue(id, out var known) == true ? known : null;
        return new HostReply(
            id, record?.Name ?? leaseName, state.ToString().ToLowerInvariant(), generation, record?.Url, leads ? "spm" : "hsm", Math.Round(unchanged.TotalSeconds, 1),
            record?.Watchdog.ToString().ToLowerInvariant(), record?.Build, record?.Preference ?? 0, record?.Maintenance ?? false,
            record is not null || state is HostState.Free ? "node"
                : !HostIdentity.IsLeaseName(leaseName) ? "other"
                // A joining host finishes or writes again within 2 T.
                : unchanged > ControlArea.Timing.JoinFree + ControlArea.Timing.IoTimeout ? "left" : "joining",
            reached, node.Messages?.TlsOf(id, generation))
        {
            Fenced = node.Messages?.HasJustAnswered(id) != true && record is not null && node.Volumes.Layers.IsFenced(record) ? true : null,
            IsOff = claims.IsOff(id),
            CanFence = (state != HostState.Live || claims.IsOff(id)) && record is not null && claims.CanFence(record),
        };
    }

    public async Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) => request switch
    {
        { OnlyReads: true } => await reading.AnswerAsync(request, progress, stop),
        ITaskRequest { IsLong: true } work => await tasks.EndOfAsync<TReply>(tasks.Begin(work)),
        ExtendVolumeRequest { HostId: null } asked when await node.Volumes.IsActiveHereAsync(asked.Volume) =>
            (TReply)(object)await ExtendHereAsync(asked),
        AddGrantRequest asked => (TReply)(object)await AddGrantAsync(asked),
        _ => await Leading().AskAsync(request, progress, stop),
    };

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false)
    {
        RefuseHalted();
        Task<ActivateVolumeReply> OnceAsync() => node.Volumes.ActivateAsync(reference, readOnly, exclusive);
        return hooks.ActivateAsync(
            reference, this, IsActive, () => GuestParts?.Recovery.ActivateAsync(reference, OnceAsync) ?? OnceAsync(),
            CancellationToken.None);
    }

    public bool IsJoining => node is { RestartingFor: not null, JoinedFor: null };

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) =>
        hooks.DeactivateAsync(reference, this, IsActive, () => node.Volumes.DeactivateAsync(reference, force), CancellationToken.None);

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => node.Guests.WatchAsync(request);

    public IReadOnlyList<GuestReply> Guests() => node.Guests.Guests();

    public async Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name)
    {
        if (node.Guests.Guests().Any(guest => guest.Name == name && LibvirtAddress.DomainOf(guest.Qmp) is not null))
        {
            throw Refusal.Conflict($"guest '{name}' is managed by libvirt, and is watched for as long as it runs.");
        }
        await node.Guests.ForgetAsync(name);
        return node.Guests.Guests();
    }

    public IBackupAges? Backups { get; init; }

    public string Metrics() => metrics();

    public async Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null)
    {
        RefuseHalted();
        if (volumeActiveHere is not null && await node.Volumes.IsActiveHereAsync(volumeActiveHere))
        {
            return null;
        }
        return await node.Leader.RouteAfterHandOverAsync() switch
        {
            LeaderRoute.Here => null,
            LeaderRoute.There there => there.Url,
            LeaderRoute.None none => throw Refusal.Unavailable(none.Why).Because(FailoverReasons.NoSpm),
            _ => throw new InvalidOperationException("a closed set of routes"),
        };
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    async Task<GrantReply> AddGrantAsync(AddGrantRequest asked)
    {
        await (node.RemoteAuth?.CreateIfMissingAsync() ?? Task.CompletedTask);
        var grant = await Leading().AskAsync(asked);
        transfers.Disown(grant.Name);
        return grant;
    }

    async Task<ExtendVolumeReply> ExtendHereAsync(ExtendVolumeRequest asked)
    {
        await ShortPrefixRule.CheckAsync(this, asked.Volume);
        return await node.Volumes.ExtendHereAsync(asked.Volume, asked.SizeBytes);
    }

    HookedPool Leading() => new(node.Pool
        ?? throw Refusal.NotLeader("this node is not the SPM, or its deadline has passed. Try again: the request then goes to the new SPM."), hooks, this);

    /// <summary>R57, R65: other refusals would tell the caller to wait for a failover.</summary>
    void RefuseHalted()
    {
        if ((node.Halt.Problem ?? node.Withdrawal.Problem) is { } problem)
        {
            throw Refusal.Conflict($"{problem}.");
        }
    }

    bool IsActive(VolumeReply volume) => node.Volumes.Active.Any(active => active.Volume == volume.Volume);
}
