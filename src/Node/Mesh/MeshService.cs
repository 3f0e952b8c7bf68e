using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// Runs this host's part of the mesh, and publishes on the LUN its messaging address and the number of hosts that it can reach.
/// </summary>
/// <remarks>No request depends on the mesh: after any failure here, requests fall back to HTTP.</remarks>
/// <param name="mesh">Null where messages cannot reach this host.</param>
/// <param name="advertised">The messaging address to advertise.</param>
sealed class MeshService(
    MeshNode? mesh, MemberDirectory directory, string advertised, NodeKey key, TimeSpan recordsPace, TimeProvider clock, ILogger log)
    : INetworkView, IAsyncDisposable
{
    static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a host may take from publishing its record to joining the mesh, when many hosts start together.</summary>
    static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Limits the immediate rereads for a new SPM's member record, which it may fail to write.</summary>
    const int MaxSpmLookups = 10;

    /// <summary>The number of poll intervals after which all hosts should have read a new key. It allows for one slow read.</summary>
    const int KeyPropagationPolls = 3;

    readonly Dictionary<HostGeneration, TimeSpan> watchedFrom = [];
    readonly NetworkReports reports = new();
    readonly MessageOutage outage = new(directory, directory.DisplayName, log);
    readonly KeyChange rekeying = new(key, KeyPropagationPolls * recordsPace, clock);
    volatile NetworkView? view;
    Dictionary<int, HostGeneration> watched = [];
    (HostGeneration? Spm, int Polls) searched;
    TimeSpan? readAt;
    bool isPublished;
    bool isWarm;
    MeshSystem? seenFrom;

    public NetworkView? Now => view;

    /// <inheritdoc cref="HttpClusterTransport.IsReachedFromAsync"/>
    public required Func<string?, Task<bool>> IsReachedFrom { get; init; }

    public Task<bool[]> ProbeAsync() => Task.WhenAll(directory.Others.Select(peer => IsReachedFrom(directory.UrlOf(peer.HostGeneration))));

    /// <inheritdoc cref="IPeerMessages.Reaches"/>
    public IReadOnlyDictionary<int, bool> Reaches { get; private set; } = new Dictionary<int, bool>();

    /// <inheritdoc cref="IPeerMessages.Problem"/>
    public string? Problem => outage.Problem;

    /// <inheritdoc cref="IPeerMessages.RekeyAsync"/>
    public Task RekeyAsync() => directory.Self is null
        ? throw Refusal.Unavailable("this node does not currently hold its host id, so it cannot publish its new key. "
            + "Try again when it does.") : rekeying.RequestAsync();

    /// <inheritdoc cref="IPeerMessages.TlsOf"/>
    public string? TlsOf(HostGeneration generation)
    {
        if (generation == directory.Self)
        {
            return NameOf(directory.Tls);
        }
        // After a host's restart, its new record is read only some seconds later.
        var known = directory.RecordOf(generation) ?? directory.NewestOf(generation.Host);
        return known is { } record ? NameOf((record.SpeaksTls, record.RefusesPlain)) : null;
    }

    static string NameOf((bool SpeaksTls, bool RefusesPlain) tls) => tls switch
    {
        (true, true) => "only",
        (true, _) => "yes",
        _ => "no",
    };

    HostProbes Probes => field ??= new HostProbes(ProbeAsync);

    TimeSpan Time => clock.GetElapsedTime(0);

    public Task RunAsync(INodeService node, BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("host messaging", Pace, () => StepOrForgetAsync(node), stop);

    public ValueTask DisposeAsync() => mesh?.DisposeAsync() ?? default;

    async Task StepOrForgetAsync(INodeService node)
    {
        try
        {
            await StepAsync(node);
        }
        catch
        {
            // Discard the reachability data, so that stale data cannot make an SPM step down.
            Forget();
            throw;
        }
    }

    async Task StepAsync(INodeService node)
    {
        if (IsReadingDue() && await directory.RefreshAsync())
        {
            readAt = Time;
            foreach (var peer in directory.Others)
            {
                var record = directory.RecordOf(peer.HostGeneration)!;
                reports.Read(Time, record.Host, record.Sequence, record.Reached);
            }
            isPublished &= directory.IsPublished(key);
        }
        isPublished &= !directory.HasBegunToBeat;
        if (rekeying.Step(isPublished))
        {
            isPublished = false;
            if (key.NextHash.Length == 0 && mesh is not null)
            {
                log.Info("this host has a new key; host messaging is restarting with it");
                await mesh.EndAsync();
            }
        }
        if (!isPublished && mesh?.System is null && directory.Self is not null)
        {
            // Publish the key even without a messaging address, because other hosts need it to authenticate this one.
            await directory.PublishAsync(key.Hash, "", 0, 0, key.NextHash);
            isPublished = true;
        }
        isPublished &= mesh is null || !await mesh.StepAsync(node, Probes.HasFailed);
        if (mesh is null || directory.Self is null)
        {
            Forget();
            return;
        }
        // The probes go on while the actor system restarts, so that a host that is cut off stays reported.
        var system = mesh.System;
        var seen = view = Observe(system);
        outage.Step(Time, SpmWithoutMessages(system), mesh.Port);
        if (system is null)
        {
            return;
        }
        if (system != seenFrom)
        {
            (seenFrom, isWarm) = (system, false);
        }
        WarmUp(system);
        var answering = Probes.Answering;
        if (!isPublished || (!Probes.IsSurveying && reports.IsDue(Time, answering, isWhole: answering == seen.Others)))
        {
            await directory.PublishAsync(key.Hash, advertised, system.Port, answering, key.NextHash);
            reports.Published(Time, answering);
            isPublished = true;
        }
    }

    void Forget()
    {
        (view, Reaches) = (null, new Dictionary<int, bool>());
        outage.Forget();
    }

    /// <returns>The SPM, if requests to it fall back to HTTP although it accepts messages and no probe of it has failed.</returns>
    Peer? SpmWithoutMessages(MeshSystem? system)
    {
        if (directory.Spm is not { } spm || spm == directory.Self || Probes.HasFailed(spm.Host))
        {
            return null;
        }
        return directory.Find(spm) is { } peer && system?.Reaches(peer) != true ? peer : null;
    }

    /// <summary>Sends an extend for a nonexistent volume, so that the code path is JIT-compiled before a guest needs it.</summary>
    void WarmUp(MeshSystem system)
    {
        if (!isWarm && directory.Spm is { } spm && spm != directory.Self && directory.Find(spm) is { } peer && system.Reaches(peer))
        {
            isWarm = true;
            var request = new ExtendVolumeRequest(SizeBytes: 1, HostId: 1, Generation: 1, Epoch: null) { Volume = $"{Guid.Empty}" };
            _ = system.AskAsync(peer, new ExtendMessage(request), Timeout.InfiniteTimeSpan, CancellationToken.None);
        }
    }

    bool IsReadingDue()
    {
        var spm = directory.Spm;
        if (spm != searched.Spm)
        {
            searched = (spm, 0);
        }
        if (spm is { } there && there != directory.Self && directory.Find(there) is null && searched.Polls < MaxSpmLookups)
        {
            searched.Polls++;
            return true;
        }
        var needsFreshReports = NetworkView.NeedsReports(spm == directory.Self, Probes.Answering, view?.Others ?? 0);
        return readAt is not { } at || Time - at >= (needsFreshReports ? NetworkView.ReadEvery : recordsPace);
    }

    NetworkView Observe(MeshSystem? system)
    {
        var (others, members) = (directory.Others.Select(peer => peer.HostGeneration).ToList(), system?.Others);
        foreach (var gone in watchedFrom.Keys.Except(others).Except(members?.Keys ?? []).ToList())
        {
            watchedFrom.Remove(gone);
        }
        // A host joins the mesh before the LUN shows that it is alive. It must not get time to join again.
        foreach (var joined in members?.Where(member => member.Value.IsReached) ?? [])
        {
            watchedFrom[joined.Key] = Time;
        }
        others.ForEach(generation => watchedFrom.TryAdd(generation, Time + JoinTimeout));
        watched = others.Where(generation => Time >= watchedFrom[generation]).ToDictionary(generation => generation.Host);
        var hints = watched.ToDictionary(host => host.Key, host => HintOf(members, host.Value));
        Probes.Step(Time, hints, isSpm: directory.Spm == directory.Self);
        var reaches = watched.Keys.ToDictionary(host => host, host => !Probes.HasFailed(host));
        LogChanges(reaches);
        Reaches = reaches;
        return NetworkView.Of(
            [.. watched.Select(host => reports.Of(Time, host.Key, Probes.IsReached(host.Key), directory.MayLead(host.Value)))]);
    }

    static HostHint HintOf(IReadOnlyDictionary<HostGeneration, (bool IsReached, bool IsOwnTrial)>? members, HostGeneration host) =>
        members?.GetValueOrDefault(host) switch
        {
            (IsReached: true, IsOwnTrial: true) => HostHint.Answering,
            (IsReached: true, IsOwnTrial: false) => HostHint.Unsuspected,
            (IsReached: false, IsOwnTrial: true) => HostHint.Missed,
            _ => HostHint.Doubted,
        };

    async Task<ProbeResult> ProbeAsync(int host, bool mustConnectBack)
    {
        // A host whose record has not been read yet has no address to probe, which is no failure.
        if (directory.UrlOf(watched[host]) is not { } url)
        {
            return ProbeResult.Reached;
        }
        var hasFailedBefore = Probes.HasFailed(host);
        if (!await NodeSocket.AcceptsAsync(url))
        {
            // The table of hosts shows a clean stop only after the next renewal.
            return !hasFailedBefore && await directory.HasLeftAsync(host) ? ProbeResult.Reached : ProbeResult.Failed;
        }
        return !mustConnectBack || await IsReachedFrom(url) ? ProbeResult.Reached : ProbeResult.OneWay;
    }

    void LogChanges(Dictionary<int, bool> now)
    {
        foreach (var (host, isReached) in now.Where(host => host.Value != Reaches.GetValueOrDefault(host.Key, true)))
        {
            if (isReached)
            {
                log.Info($"{directory.DisplayName(host)} is reachable over the network again");
            }
            else
            {
                log.Warn(
                    $"{directory.DisplayName(host)} is unreachable over the network: check its power, and the network between the hosts");
            }
        }
    }
}
