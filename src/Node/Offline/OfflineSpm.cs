using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Offline;

/// <summary>Acquires, renews and releases the host id and the SPM lease of an offline command (R20).</summary>
sealed class OfflineSpm : IAsyncDisposable
{
    internal static readonly TimeSpan FenceMargin = TimeSpan.FromMilliseconds(200);
    const int MaxAttempts = 3;

    readonly IControlArea controlArea;
    readonly OfflinePorts ports;
    readonly OfflineRetry retry;
    readonly ResourceLease lease;
    readonly CancellationTokenSource renewing = new();
    readonly Task<LeaseLost> renewal;
    PoolFence? fence;

    OfflineSpm(IControlArea controlArea, OfflinePorts ports, OfflineRetry retry, Membership membership)
    {
        (this.controlArea, this.ports, this.retry, Membership, lease) = (controlArea, ports, retry, membership, membership.SpmLease!);
        renewal = membership.Keeper!.RunAsync(renewing.Token);
    }

    public Membership Membership { get; }

    /// <exception cref="Refusal">Every offline host id is in use or damaged.</exception>
    public static async Task<OfflineSpm> JoinAsync(IControlArea controlArea, OfflinePorts ports, CancellationToken stop)
    {
        var retry = new OfflineRetry(ports, stop);
        return new OfflineSpm(controlArea, ports, retry, await OfflineJoin.JoinAsync(controlArea, ports, retry, stop));
    }

    /// <summary>
    /// Acquires the SPM lease and runs an action under it. On success, the fence stays valid until this object is disposed.
    /// </summary>
    /// <param name="wait">When the owner does not answer, wait until it is proven dead.</param>
    /// <exception cref="Refusal">Another host is, or may be, the SPM.</exception>
    public async Task<T> LeadAsync<T>(bool wait, Func<PoolFence, Task<Led<T>>> act, CancellationToken stop)
    {
        var minimum = 0ul;
        for (var tries = 0; tries < MaxAttempts; tries++)
        {
            var acquired = await AcquireAsync(new AcquireOptions(WaitForDeadOwner: wait, MinimumVersion: minimum), stop);
            if (acquired is not AcquireOutcome.Acquired { LeaseVersion: var version })
            {
                throw NotAcquired(acquired);
            }
            fence = new PoolFence(version, margin => lease.MayWrite(version, margin), FenceMargin, ports.BootClock, lease.ConfirmWithHostIdAsync);
            if (controlArea.RefusesLateWrites
                && Membership.Guard.Begin(fence, () => Membership.Keeper!.Deadline.ExpiresAt) is { } unguarded)
            {
                throw Refusal.Unavailable($"cannot take over the pool: {unguarded}. Try again.");
            }
            await AwaitDeposedAsync(fence, wait, stop);
            switch (await act(fence))
            {
                case Led<T>.Done done:
                    return done.Result;
                case Led<T>.EpochNotAbove not:
                    minimum = not.EpochOnDisk; // R22: retry with a lease version above the epoch on disk.
                    break;
            }
            await Membership.Guard.EndAsync(fence, controlArea.WhenControlWritesReturnedAsync);
            fence.Close("the epoch on disk is not below this one");
            await lease.ReleaseAsync();
        }
        throw Refusal.Unavailable("the epoch on disk kept increasing while this command tried to take over the pool: "
            + "another SPM is active. Use --url, or try again when it has stopped.");
    }

    /// <summary>R8: waits for all writes, releases the lease and then the host id, and closes the storage.</summary>
    public async ValueTask DisposeAsync()
    {
        fence?.Close("the command has finished");
        await controlArea.WhenAllWritesReturnedAsync();
        if (fence is not null)
        {
            await Membership.Guard.EndAsync(fence, () => Task.CompletedTask);
        }
        if (Membership.IsValid)
        {
            await lease.ReleaseAsync();
        }
        renewing.Cancel();
        await renewal;
        await Membership.LeaveAsync();
        controlArea.Dispose();
        renewing.Dispose();
    }

    /// <summary>R37: an offline command is never an interim SPM, so it waits or fails while a deposed SPM may still write.</summary>
    async Task AwaitDeposedAsync(PoolFence under, bool wait, CancellationToken stop)
    {
        await Membership.Terms.AnnounceAsync(under);
        var open = await controlArea.ReadOpenTermAsync();
        while (open is not null && await Membership.Terms.JudgeAsync(open, tags: []) == DeposedOwner.MayWrite)
        {
            await (wait ? Task.Delay(TimeSpan.FromSeconds(1), ports.BootClock, stop) : throw Refusal.Conflict(
                $"the former SPM, {Name(open.Host, open.Generation)}, was deposed and may still write. If that host is dead, "
                + $"--wait continues after at most {controlArea.Timing.FailoverBound.TotalSeconds:0} s."));
        }
    }

    /// <summary>
    /// Waits for other offline commands, which hold the lease for seconds, but not for a node: the user can reach that with --url.
    /// </summary>
    async Task<AcquireOutcome> AcquireAsync(AcquireOptions options, CancellationToken stop)
    {
        while (true)
        {
            var outcome = await lease.AcquireAsync(options, stop);
            var other = outcome switch
            {
                AcquireOutcome.OwnedByLiveHost live when OfflineHostIds.IsOffline(live.OwnerId, live.Name) => live.OwnerId,
                AcquireOutcome.OwnerMayLive maybe when OfflineHostIds.IsOffline(maybe.OwnerId, maybe.Name) => maybe.OwnerId,
                AcquireOutcome.Contended => 0,
                _ => -1,
            };
            if (other < 0 || !await retry.WaitAsync(other == 0 ? "other offline commands"
                : $"another offline command (host id {other})"))
            {
                return outcome;
            }
        }
    }

    Refusal NotAcquired(AcquireOutcome outcome) => outcome switch
    {
        AcquireOutcome.OwnedByLiveHost live when OfflineHostIds.IsOffline(live.OwnerId, live.Name) => Refusal.Conflict(
            $"another offline command (host id {live.OwnerId}) is running on this LUN and did not finish within "
                + $"{OfflineRetry.Limit.TotalSeconds:0} s. Try again when it has finished."),
        AcquireOutcome.OwnerMayLive maybe when OfflineHostIds.IsOffline(maybe.OwnerId, maybe.Name) => Refusal.Conflict(
            $"an offline command on another host (host id {maybe.OwnerId}) holds the SPM lease and is not renewing it. If it is dead, "
                + $"--wait takes over after at most {maybe.Remaining.TotalSeconds:0} s."),
        AcquireOutcome.OwnedByLiveHost live => Refusal.Conflict(
            $"the SPM is alive: {Name(live.OwnerId, live.Generation)}. Connect to it with --url instead of --domain PATH."),
        AcquireOutcome.OwnerMayLive maybe => Refusal.Conflict(
            $"the SPM is {Name(maybe.OwnerId, maybe.Generation)}; connect to it with --url. If that host is dead, "
                + $"--wait takes over after at most {maybe.Remaining.TotalSeconds:0} s."),
        AcquireOutcome.Refused refused => Refusal.Damaged(
            $"the SPM lease cannot be acquired: {refused.Text} (byte {refused.SectorOffsetBytes} of its area)."),
        _ => Refusal.Unavailable($"the SPM lease was not acquired: {outcome}. Try again."),
    };

    string Name(int hostId, ulong generation) =>
        Membership.RecordOf(hostId, generation) is { } record
            ? $"host {hostId}, '{record.Name}'"
                + (record.Url.Length > 0 ? $" at {Membership.Identity.Show(record.Url)}" : " (an offline command)")
            : $"host {hostId}";
}

/// <summary>The outcome of one attempt under the SPM lease.</summary>
abstract record Led<T>
{
    public sealed record Done(T Result) : Led<T>;

    /// <summary>R22: metadata of this or a higher epoch is on disk; the lease's version must be raised above it first.</summary>
    public sealed record EpochNotAbove(ulong EpochOnDisk) : Led<T>;
}
