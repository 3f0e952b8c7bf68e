using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Leases.Resource;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.Node.LeaseService;

/// <summary>
/// A named lease that is held under an offline host id (240 to 249), independently of any node on this machine (R7, R20).
/// </summary>
/// <remarks>
/// The node's host id is not used, because two processes must not share one, and a restart of the node would invalidate the lease. Offline
/// ids have T = 1 s, so a storage outage of 5 s stops the command, and a pool supports only ten such leases at a time. Holding the lease
/// through the node's API would avoid both limits, but a stopping node would have to wait for the commands.
/// </remarks>
sealed class OfflineLease : IHeldLease, IAsyncDisposable
{
    /// <summary>While waiting, the host records are reread at this interval, to pick up hosts that have joined.</summary>
    static readonly TimeSpan Slice = TimeSpan.FromSeconds(10);

    readonly IControlArea controlArea;
    readonly Membership membership;
    readonly ResourceLease lease;
    readonly CancellationTokenSource renewing = new();
    readonly Task<LeaseLost> renewal;
    bool left;

    OfflineLease(IControlArea controlArea, string name, Membership membership, ResourceLease lease)
    {
        (this.controlArea, Name, this.membership, this.lease) = (controlArea, name, membership, lease);
        renewal = membership.Keeper!.RunAsync(renewing.Token);
        Lost = LostAsync();
    }

    public string Name { get; }

    public ulong Version { get; private set; }

    public TimeSpan IoTimeout => membership.Timing.IoTimeout;

    public TimeSpan Margin => membership.Keeper!.Deadline.Margin;

    public TimeSpan ExpiresAt => membership.Keeper!.Deadline.ExpiresAt ?? TimeSpan.FromSeconds(-1);

    public Task<string> Lost { get; }

    public ByteRange HeirsRange => membership.HeirsRange;

    public bool HasHeirs() => membership.HasHeirs();

    /// <param name="wait">How long to wait while another host holds the lease; zero fails immediately.</param>
    /// <param name="onlyFromTheDead">Wait for a holder to be proven dead, but not for a live one to release the lease.</param>
    /// <exception cref="Refusal">The lease is held, missing or damaged, or no host id is free.</exception>
    public static async Task<OfflineLease> TakeAsync(
        IControlArea controlArea, OfflinePorts ports, string name, TimeSpan wait, CancellationToken stop, bool onlyFromTheDead = false)
    {
        var offset = await new LeaseDirectory(controlArea).FindAsync(name);
        var membership = await OfflineJoin.JoinAsync(controlArea, ports, new OfflineRetry(ports, stop), stop);
        var lease = membership.LeaseAt(controlArea.ExternalLeases, offset, name);
        var held = new OfflineLease(controlArea, name, membership, lease);
        try
        {
            await controlArea.AdoptActivationsAsync(membership);
            // The SPM deletes no lease while this host id is held, but it may have done so before.
            if (await new LeaseDirectory(controlArea).FindAsync(name) != offset)
            {
                throw Refusal.Conflict($"the lease '{name}' was deleted and created again meanwhile. Try again.");
            }
            held.Version = await held.AcquireAsync(ports, wait, !onlyFromTheDead, stop);
            return held;
        }
        catch
        {
            await held.DisposeAsync();
            throw;
        }
    }

    public async Task<string?> ReleaseAsync() => await lease.ReleaseAsync() switch
    {
        ReleaseOutcome.Released => null,
        ReleaseOutcome.WriteOutstanding why => why.Text,
        ReleaseOutcome.LostHostId why => why.Text,
        ReleaseOutcome.LeaderChanged why => why.Text,
        ReleaseOutcome.IoFailed why => why.Text,
        ReleaseOutcome.NotHeld => $"the lease '{Name}' was no longer held",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>Releases the host id. If processes that were started under it may still be running, it is left to expire instead.</summary>
    public async ValueTask DisposeAsync()
    {
        if (left)
        {
            return;
        }
        left = true;
        renewing.Cancel();
        await renewal;
        if (!MayHaveHeirs())
        {
            await membership.LeaveAsync();
        }
        controlArea.Dispose();
        renewing.Dispose();
    }

    bool MayHaveHeirs()
    {
        try
        {
            return HasHeirs();
        }
        catch (IOException)
        {
            return true;
        }
    }

    async Task<ulong> AcquireAsync(OfflinePorts ports, TimeSpan wait, bool waitForTheLiving, CancellationToken stop)
    {
        var began = ports.BootClock.GetTimestamp();
        var isWaiting = false;
        while (true)
        {
            await membership.RefreshRecordsAsync();
            var left = wait - ports.BootClock.GetElapsedTime(began);
            var outcome = isWaiting && left > TimeSpan.Zero ? await WaitAsync(left < Slice ? left : Slice, waitForTheLiving, ports, stop)
                : await lease.AcquireAsync(new AcquireOptions(), stop);
            if (outcome is AcquireOutcome.Acquired acquired)
            {
                return acquired.LeaseVersion;
            }
            var isHolderAlive = outcome is AcquireOutcome.OwnedByLiveHost or AcquireOutcome.SharedByLiveHosts;
            if (!IsHeld(outcome) || left <= TimeSpan.Zero || (!waitForTheLiving && isHolderAlive))
            {
                throw NotAcquired(outcome, wait, waitForTheLiving);
            }
            if (!isWaiting)
            {
                isWaiting = true;
                ports.Report($"{Holder(outcome)}; waiting …");
            }
        }
    }

    async Task<AcquireOutcome> WaitAsync(TimeSpan limit, bool waitForTheLiving, OfflinePorts ports, CancellationToken stop)
    {
        using var slice = new CancellationTokenSource(limit, ports.BootClock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(slice.Token, stop);
        try
        {
            return await lease.AcquireAsync(new AcquireOptions(WaitForDeadOwner: true, WaitForLiveOwner: waitForTheLiving), either.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return await lease.AcquireAsync(new AcquireOptions(), stop);
        }
    }

    async Task<string> LostAsync() => (await renewal) is { Reason: not LeaseLostReason.Stopped } lost
        ? $"the lease '{Name}' is lost: {lost.Text}"
        : await new TaskCompletionSource<string>().Task;

    static bool IsHeld(AcquireOutcome outcome) =>
        outcome is AcquireOutcome.OwnedByLiveHost or AcquireOutcome.OwnerMayLive or AcquireOutcome.SharedByLiveHosts or AcquireOutcome.Contended;

    string Holder(AcquireOutcome outcome) => outcome switch
    {
        AcquireOutcome.OwnedByLiveHost live => $"the lease '{Name}' is held by {Host(live.OwnerId, live.Generation, live.Name)}",
        AcquireOutcome.OwnerMayLive maybe =>
            $"the lease '{Name}' is held by {Host(maybe.OwnerId, maybe.Generation, maybe.Name)}, which has not been seen renewing yet",
        AcquireOutcome.SharedByLiveHosts shared => $"the lease '{Name}' is shared by host ids {string.Join(", ", shared.HostIds)}",
        _ => $"other hosts are also competing for the lease '{Name}'",
    };

    Refusal NotAcquired(AcquireOutcome outcome, TimeSpan wait, bool waitForTheLiving) => outcome switch
    {
        AcquireOutcome.OwnerMayLive maybe when wait <= TimeSpan.Zero => Refusal.Conflict(
            $"{Holder(outcome)}. If that host is dead, --wait takes over once that is proven, "
            + $"in at most {maybe.Remaining.TotalSeconds:0} s."),
        AcquireOutcome.OwnedByLiveHost or AcquireOutcome.SharedByLiveHosts when !waitForTheLiving => Refusal.Conflict(
            $"{Holder(outcome)}, which is alive: the lease is never taken by force. Stop it there."),
        _ when IsHeld(outcome) => Refusal.Conflict(wait > TimeSpan.Zero
            ? $"{Holder(outcome)}, even after {wait.TotalSeconds:0} s."
            : $"{Holder(outcome)}. Use --wait to wait until it is released."),
        AcquireOutcome.Refused refused => Refusal.Damaged($"the lease '{Name}' cannot be acquired: {refused.Text}"),
        AcquireOutcome.Unknown unknown => Refusal.Unavailable(unknown.Text),
        AcquireOutcome.IoFailed failed => Refusal.Unavailable(failed.Text),
        AcquireOutcome.LostHostId lost => Refusal.Unavailable(lost.Text),
        _ => Refusal.Unavailable($"the lease '{Name}' was not acquired: {outcome}. Try again."),
    };

    string Host(int id, ulong generation, string? name) =>
        KnownHost.Label(id, membership.RecordOf(id, generation)?.Name ?? name);
}
