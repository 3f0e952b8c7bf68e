using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Client;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Block.Power;

/// <summary>R58 to R60, R64: proves that a host is off, or finds that it hangs, without switching. The SPM watches all hosts.</summary>
/// <remarks>The first candidates watch the SPM. This outlives terms, so that a new SPM keeps its evidence about its predecessor.</remarks>
sealed class OffWatch(PoolDomain domain, Membership membership, IHostFence power, Func<LeaderRoute> leader, TimeProvider clock, ILogger log)
{
    const int WitnessesAtOnce = 4;

    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), QuickTick = TimeSpan.FromSeconds(0.25), ReviewEvery = TimeSpan.FromSeconds(10);

    /// <summary>A host that is on, but hangs, is asked ever more rarely.</summary>
    static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(5), LongestAskPause = TimeSpan.FromMinutes(1);

    /// <summary>The followers ask for the SPM one after another, because a controller accepts few sessions.</summary>
    static readonly TimeSpan Stagger = TimeSpan.FromSeconds(3);

    /// <summary>A renewal of this host that is older restarts every count.</summary>
    static readonly TimeSpan LateBeat = TimeSpan.FromSeconds(3);

    readonly ConcurrentDictionary<int, WatchedHost> hosts = [];
    readonly MemberRecordStore records = new(domain);
    readonly OwnRank rank = new(membership, clock);
    volatile int[] watched = [];
    TimeSpan? configurationReadAt;
    bool hasSuspect;
    Task endingInterim = Task.CompletedTask;

    /// <summary>The levels that are wrong, or do not answer.</summary>
    public IEnumerable<WarningReply> Warnings =>
        from host in watched.Select(hosts.GetValueOrDefault).OfType<WatchedHost>()
        from level in host.Levels
        where level.IsWrong || level.IsPartlyOn || level.Failure is not null
        select new WarningReply(WarningReply.Care, ProblemOf(host.Record.Name, level)) { Code = ProblemCode.FenceUnready };

    TimeSpan Now => clock.GetElapsedTime(0);

    public bool IsOff(int host) => Watched(host)?.Proof.Boots is not null;

    /// <returns>The tags of the boots that are proven to have ended; null without a proof, or if the host has renewed since.</returns>
    public async Task<IReadOnlyList<string>?> ProvenBootsAsync(int host) =>
        hosts.GetValueOrDefault(host) is { Proof.Boots: { } boots } one && one.IsUnchanged(await membership.Keeper!.PeekAsync(host))
            ? boots : null;

    /// <summary>R64: this lasts after the fence, so that the guests' restart need not wait for another sign of the silence.</summary>
    public bool IsHung(int host) => Watched(host) is { Proof.WasHung: true } one
        && (one.Proof.IsHung || FencedBoot.Covers(domain.Latest.Tags, one.Record));

    /// <returns>R64: the evidence, with a level that can power the host off; null unless the host hangs now.</returns>
    public async Task<OffProof?> FindHangAsync(int host)
    {
        if (hosts.GetValueOrDefault(host) is not { Proof: { IsHung: true, IsReportedOff: false, Powered: { } level } proof } one)
        {
            return null;
        }
        var askedAt = Now;
        var isSilent = IsCurrent(one.Record, level) && await IsStillSilentAsync(host, proof);
        return isSilent && proof.IsHung && Now - askedAt < LateBeat ? proof : null;
    }

    /// <summary>Whether the host has neither renewed its host id nor answered since that evidence began.</summary>
    public async Task<bool> IsStillSilentAsync(int host, OffProof proof) =>
        hosts.GetValueOrDefault(host) is { } one && one.IsUnchanged(await membership.Keeper!.PeekAsync(host)) && one.Proof == proof;

    public IReadOnlyCollection<int> WrongLevelsOf(HostRecord record)
    {
        var levels = hosts.GetValueOrDefault(record.Host) is { } host && host.Record.BootId == record.BootId ? host.Levels : [];
        return [.. levels.Where(one => one.IsWrong && IsCurrent(record, one)).Select(one => one.Level.Number)];
    }

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("watching the power of other hosts", () => hasSuspect ? QuickTick : Tick, StepAsync, stop);

    /// <summary>A former SPM would never notice that a host has returned.</summary>
    WatchedHost? Watched(int host) => watched.Contains(host) ? hosts.GetValueOrDefault(host) : null;

    static string ProblemOf(string host, LevelWitness level) => level switch
    {
        { IsWrong: true } => $"fence level {level.Level.Number} reports that '{host}' is off, but that host is running, so the pool does "
            + "not use that level. Correct the machine or outlet in its files",
        { Failure: { } why } => $"fence level {level.Level.Number} of '{host}' does not answer: {why.TrimEnd('.')}",
        _ => $"fence level {level.Level.Number} reports that one outlet of '{host}' is off. Switch it on, or correct it in the files",
    };

    async Task StepAsync()
    {
        hasSuspect = false;
        if (membership is not { IsValid: true, Keeper: { } keeper } || !BeatsIfConfigured(keeper))
        {
            return;
        }
        var route = leader();
        watched = route switch
        {
            LeaderRoute.Here => [.. keeper.Hosts.Snapshot().Where(IsOtherMember).Select(view => view.Id)],
            LeaderRoute.There there => rank.Value < Candidate.Leading ? [there.HostId] : [],
            _ => watched,
        };
        if (watched is [])
        {
            return;
        }
        var askedAt = Now;
        var sectors = await keeper.PeekAsync(watched);
        var (answeredAt, isSound) = (Now, keeper.Deadline.Holds(membership.Timing.Expiry - LateBeat));
        var delay = route is LeaderRoute.Here ? TimeSpan.Zero : rank.Value * Stagger;
        foreach (var (id, sector) in sectors)
        {
            if (Find(id, sector) is ({ } host, { } record))
            {
                host.Time.NoteRead(askedAt, answeredAt, isSound);
                await StepAsync(host, host.Observe(record, sector, answeredAt), sector, route is LeaderRoute.Here, delay);
            }
        }
        if (route is LeaderRoute.Here { Pool: IInterimPool pool } && endingInterim.IsCompleted)
        {
            (var last, endingInterim) = (endingInterim, pool.EndInterimIfOffAsync());
            await last;
        }
    }

    bool IsOtherMember(HostView view) => Bystanders.IsOtherMember(view, membership);

    bool BeatsIfConfigured(LeaseKeeper keeper)
    {
        if (!keeper.Beats && !(Now - configurationReadAt < AskEvery))
        {
            configurationReadAt = Now;
            if (power.IsConfigured)
            {
                keeper.BeginToBeat();
            }
        }
        return keeper.Beats;
    }

    /// <returns>Nothing for a host whose node is stopped, which renews nothing that could contradict a wrong fence file.</returns>
    (WatchedHost? Host, HostRecord? Record) Find(int id, LeaderRecord sector)
    {
        var known = hosts.GetValueOrDefault(id);
        if (sector.Timestamp == 0 || membership.RecordOf(id, sector.OwnerGeneration) is not { Url.Length: > 0 } record)
        {
            known?.NoteLife(Now);
            return default;
        }
        return (known?.Record.BootId == record.BootId ? known : hosts[id] = new(record, Now), record);
    }

    async Task StepAsync(WatchedHost host, bool hasRenewed, LeaderRecord sector, bool isSpm, TimeSpan delay)
    {
        if (host.Asking is { IsCompleted: true } asked)
        {
            host.Asking = null;
            (await asked)();
        }
        if (hasRenewed)
        {
            await ReviewAsync(host, delay);
            BeginWitness(host);
        }
        await TakeProbeAsync(host);
        var timeout = new[] { TimeSpan.FromSeconds(sector.IoTimeoutSeconds), membership.Timing.IoTimeout }.Max();
        var (proof, hasWitness) = (host.Proof, host.Levels.Any(level => level.IsWitnessed));
        NoteHang(host, isSpm && host.SeemsHung(timeout) && IsAlone(host));
        if (!proof.IsSuspect(host.Time, timeout, host.Beats) || !hasWitness && !proof.IsReportedOff)
        {
            return;
        }
        hasSuspect |= proof.Boots is null && Now - proof.Since < membership.Timing.Expiry;
        if (host.Probing is null && !(Now - host.ProbedAt < (proof.Boots is null ? Tick : AskEvery)))
        {
            (host.Probing, host.ProbedAt) = ((power.ProbeAsync(host.Record), proof, Now), Now);
        }
        // A host that answers at once costs no call of an agent.
        var isUnanswered = proof.IsUnreachable || Now - host.Probing?.StartedAt >= QuickTick;
        var pause = Now - proof.Since < membership.Timing.HostDead ? AskEvery : LongestAskPause;
        if (isSpm && isUnanswered && !proof.IsReportedOff && host.Asking is null && !(Now - proof.AskedAt < pause))
        {
            (proof.AskedAt, host.Asking) = (Now, AskWhetherOffAsync(host, proof));
        }
        if (proof.TryComplete(host.Time, timeout, host.Beats))
        {
            log.Warn($"'{host.Record.Name}' is off: its fence agent says so, and it neither renews its host id nor answers");
        }
    }

    void NoteHang(WatchedHost host, bool isHung)
    {
        if (isHung && !host.Proof.WasHung)
        {
            log.Warn($"'{host.Record.Name}' hangs: it has power, and it alone has fallen silent on both of its separate networks");
        }
        (host.Proof.WasHung, host.Proof.IsHung) = (host.Proof.WasHung || isHung, isHung);
    }

    bool IsAlone(WatchedHost host) => Bystanders.Of(host.Record.Host, host.RenewedAt, domain, membership, this)
        .All(other => hosts.GetValueOrDefault(other.Id) is { } watchedOther && IsOnTime(watchedOther, host.RenewedAt));

    /// <summary>A host that does not beat shows only with its next renewal that it has not fallen silent too.</summary>
    bool IsOnTime(WatchedHost other, TimeSpan silentSince)
    {
        var interval = other.Beats ? TimeSpan.Zero : membership.Timing.RenewalInterval;
        return other.Time.IsUnbrokenSince(other.RenewedAt) && other.RenewedAt > silentSince + LateBeat
            && Now - other.RenewedAt < interval + LateBeat;
    }

    async Task ReviewAsync(WatchedHost host, TimeSpan delay)
    {
        if (Now - host.ReviewedAt < ReviewEvery)
        {
            return;
        }
        host.Review(power.LevelsOf(host.Record), Now, delay);
        if (!host.Beats && host.Levels is not []
            && await records.OfGenerationAsync(host.Record.Host, host.Record.Generation) is { Beats: true } promise)
        {
            host.NotePromise(Now, promise.HasSeparateNetworks);
        }
    }

    async Task TakeProbeAsync(WatchedHost host)
    {
        if (host.Probing is not { Sign.IsCompleted: true } probe)
        {
            return;
        }
        host.Probing = null;
        if (await probe.Sign is (HostSign.Silent or HostSign.Unknown) and var sign)
        {
            probe.For.FailedProbe = sign;
        }
        else
        {
            host.NoteLife(Now);
        }
    }

    void BeginWitness(WatchedHost host)
    {
        if (host.Asking is null && host.Levels.FirstOrDefault(level => level.DueAt <= Now) is { } due
            && hosts.Values.Count(other => other.Asking is { IsCompleted: false }) < WitnessesAtOnce)
        {
            host.Asking = WitnessAsync(due);
        }
    }

    async Task<Action> WitnessAsync(LevelWitness witness)
    {
        try
        {
            var reportsPower = await witness.Level.ReportsPowerAsync();
            var state = await witness.Level.ReadStateAsync();
            var isAboutSameFiles = WatchedHost.SettingsOf(witness.Level) is { } settings && settings == witness.Settings;
            return () => witness.NoteState(Now, state, reportsPower && isAboutSameFiles);
        }
        catch (Refusal failed)
        {
            return () => witness.NoteFailure(Now, failed.Message);
        }
    }

    /// <summary>Asks all witnessed levels at once, because a controller without power takes 20 s to fail.</summary>
    /// <remarks>R59: only the first level that answers can prove the host off.</remarks>
    async Task<Action> AskWhetherOffAsync(WatchedHost host, OffProof proof)
    {
        var record = host.Record;
        var boots = FencedBoots.TagsOf(record, await StoredActivations.ReadAsync(domain, record.Host));
        var witnesses = host.Levels.Where(level => level.IsWitnessed).ToList();
        var answers = witnesses.ConvertAll(witness => ReadStateAsync(record, witness, proof));
        foreach (var (witness, answer) in witnesses.Zip(answers))
        {
            if (await answer is not { } state)
            {
                continue;
            }
            if (state != PowerState.Off || !IsCurrent(record, witness))
            {
                break;
            }
            return () =>
            {
                witness.NoteState(Now, state);
                proof.NoteOff(Now, boots);
            };
        }
        await Task.WhenAll(answers);
        return () => { };
    }

    /// <returns>Null if the level does not answer.</returns>
    static async Task<PowerState?> ReadStateAsync(HostRecord record, LevelWitness witness, OffProof proof)
    {
        PowerState? state = null;
        try
        {
            state = await witness.Level.ReadStateAsync();
        }
        catch (Refusal failed)
        {
            DiagnosticLog.Node.Debug($"fence level {witness.Level.Number} of '{record.Name}' has not answered: {failed.Message}");
        }
        if (state == PowerState.On && !(proof.Powered?.Level.Number < witness.Level.Number))
        {
            proof.Powered = witness;
        }
        else if (state != PowerState.On && proof.Powered == witness)
        {
            proof.Powered = null;
        }
        return state;
    }

    /// <summary>R60: whether the level's files are still those that the witness is about.</summary>
    bool IsCurrent(HostRecord record, LevelWitness witness) => power.LevelsOf(record)
        .Any(level => level.Number == witness.Level.Number && WatchedHost.SettingsOf(level) == witness.Settings);
}
