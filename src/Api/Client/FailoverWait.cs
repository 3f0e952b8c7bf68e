using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Api.Client;

/// <summary>Retries a command's operation after a failover, in a pool with quick takeover.</summary>
/// <remarks>
/// In such a pool, a stall of a few seconds moves the role. In other pools, the command fails at once and reports the expected delay.
/// </remarks>
/// <param name="pools">A node of each domain that the operation uses.</param>
sealed class FailoverWait(IReadOnlyList<IStoragePool> pools, IProgress<double>? progress, CancellationToken stop)
{
    /// <summary>Limits failures that look like a lost term but persist, such as a full metadata area.</summary>
    public const int MaxRestarts = 8;

    /// <summary>An attempt that ran for longer than this had an SPM, so its failure starts a new wait.</summary>
    static readonly TimeSpan LongAttempt = TimeSpan.FromSeconds(30);

    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Set inside an attempt: only the outermost operation is repeated.</summary>
    static readonly AsyncLocal<bool> isNested = new();

    long? waitingSince;
    int restarts;
    bool mayHaveTakenEffect;
    (RefusalCode, string?)? reported;

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>False if running the operation twice would do harm. It then waits only when an interim SPM has refused it.</summary>
    public bool IsIdempotent { get; init; } = true;

    /// <summary>For work that would lose hours. It also waits in a pool without quick takeover, where a handover moves the role.</summary>
    public bool WaitsInAnyPool { get; init; }

    public static bool CanRepeat(IPoolRequest request) => request is not (FenceHostRequest or DeleteVolumeRequest { Request: null }
        or VolumeChange.Revert or VolumeChange.Set { NextGeneration: true } or VolumeChange { IsMerge: true, Request: null });

    public Task<T> RunAsync<T>(Func<Task<T>> attempt) => RunAsync(null, _ => attempt());

    /// <param name="attempt">Gets the request id to use, which changes only after a rollback (R24).</param>
    public async Task<T> RunAsync<T>(string? id, Func<string?, Task<T>> attempt)
    {
        if (isNested.Value)
        {
            return await attempt(id);
        }
        isNested.Value = true;
        while (true)
        {
            var began = Clock.GetTimestamp();
            try
            {
                return await attempt(id);
            }
            catch (Refusal refusal) when (IsCausedByFailover(refusal))
            {
                if (Clock.GetElapsedTime(began) > LongAttempt && ++restarts <= MaxRestarts)
                {
                    waitingSince = null;
                }
                if (!await WaitAsync(refusal))
                {
                    throw;
                }
                var isRolledBack = refusal.Reason == FailoverReasons.RolledBack;
                id = isRolledBack && RequestId.TryParse(id, out var spent) ? $"{spent.AfterRollback()}" : id;
                mayHaveTakenEffect = !isRolledBack && (mayHaveTakenEffect || refusal.Reason != FailoverReasons.Interim);
            }
            catch (Refusal refusal) when (mayHaveTakenEffect && refusal.Code is RefusalCode.Conflict or RefusalCode.NotFound)
            {
                throw new Refusal(refusal.Code, $"{refusal.Message} The attempt before the failover may have taken effect.")
                {
                    Reason = refusal.Reason, Host = refusal.Host,
                };
            }
        }
    }

    static bool HasLostTerm(Refusal refusal) =>
        refusal is { Reason: FailoverReasons.RolledBack } or { Reason: null, Code: RefusalCode.NotLeader or RefusalCode.OutcomeUnknown };

    bool IsCausedByFailover(Refusal refusal) => refusal.Reason switch
    {
        FailoverReasons.Interim => true,
        _ when !IsIdempotent => false,
        FailoverReasons.NoSpm or FailoverReasons.SpmLost => true,
        // The next SPM is still rolling back the interrupted attempt.
        VolumeOps.Live.LiveMarks.Busy => mayHaveTakenEffect,
        _ => HasLostTerm(refusal),
    };

    /// <returns>False if the operation is not to be repeated.</returns>
    async Task<bool> WaitAsync(Refusal refusal)
    {
        if (stop.IsCancellationRequested || HasLostTerm(refusal) && ++restarts > MaxRestarts
            || await QuickDomainsAsync() is not [_, ..] domains)
        {
            return false;
        }
        // R27: a deposed SPM with a hanging write renews its host id for another 8 T.
        var limit = TimeSpan.FromSeconds(domains.Max(domain => domain.FailoverBoundSeconds + 8 * domain.IoTimeoutSeconds));
        var since = (HasLostTerm(refusal) ? null : waitingSince) ?? Clock.GetTimestamp();
        waitingSince = since;
        TimeSpan Left() => limit - Clock.GetElapsedTime(since);
        if (Left() <= TimeSpan.Zero)
        {
            return false;
        }
        Report(refusal, Left());
        using var cancelled = CancellationTokenSource.CreateLinkedTokenSource(stop, Interruption.Signaled);
        do
        {
            // Polling, unlike repeating the request, runs no hooks and leaves no failed tasks.
            await Task.Delay(PollInterval, Clock, cancelled.Token);
        }
        while (refusal.Code == RefusalCode.NotLeader && Left() > TimeSpan.Zero
            && (await QuickDomainsAsync()).Exists(domain => domain.DeposedHostId is not null));
        return true;
    }

    void Report(Refusal refusal, TimeSpan left)
    {
        if (reported == (refusal.Code, refusal.Reason))
        {
            return;
        }
        reported = (refusal.Code, refusal.Reason);
        var text = $"waiting up to {left.TotalSeconds:0} s for a failover, then retrying: {refusal.Message}";
        if (progress is IWaitProgress bar)
        {
            bar.ReportWait(text);
        }
        else
        {
            Console.Error.WriteLine($"spm: {PlainText.Line(text)}");
        }
    }

    async Task<List<DomainReply>> QuickDomainsAsync()
    {
        // If this fails, the operation's own error is the more useful one.
        var domains = await Refusal.OrNullAsync(() => Task.WhenAll(pools.Select(pool => pool.AskAsync(new GetDomainRequest()))));
        return [.. (domains ?? []).Where(domain => WaitsInAnyPool || domain.Space.Takeover == "quick")];
    }
}
