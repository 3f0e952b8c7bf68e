using OvirtSpm.Node.Roles;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Hosting;

/// <summary>This node's current role and its route to the SPM. <see cref="HostNode"/> updates it; the other services read it.</summary>
/// <param name="address">The node's own API address, if it has one.</param>
sealed class LeaderState(Membership membership, TimeProvider clock, NodeAddress? address = null)
{
    /// <summary>About five times the duration of a handover.</summary>
    static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(1);

    volatile Joined? joined;

    public LeaderSearch Search { get; } = new(membership, clock, address);

    /// <summary>Null until the node has first acquired its host id.</summary>
    public SpmRole? Role => joined?.Role;

    /// <summary>The current term's request handlers; null unless this node is the SPM and its deadline has not passed.</summary>
    public ILeadingPool? Pool => joined is { Role.Term: { } term } now && term.Fence.MayWrite() ? now.PoolOf(term) : null;

    /// <summary>Called each time the node acquires its host id.</summary>
    public void Join(SpmRole role, Func<ITerm, ILeadingPool> poolOf, CloneGuard? clones) => joined = new Joined(role, poolOf, clones);

    /// <summary>Locates the SPM from the last poll of the lease and from the host records.</summary>
    public LeaderRoute Route() => Pool is { } here ? new LeaderRoute.Here(here) : Search.Route(Role, joined?.Clones);

    /// <summary>Waits briefly for a handover to complete, so that a request goes to the next SPM instead of being refused.</summary>
    public async Task<LeaderRoute> RouteAfterHandOverAsync()
    {
        var started = clock.GetTimestamp();
        while (true)
        {
            await WhenSpmCheckedAsync(CloneGuard.QueryTimeout);
            var nextPoll = Role?.NextPoll;
            var route = Route();
            var left = HandOverTimeout - clock.GetElapsedTime(started);
            if (route is not LeaderRoute.None { Soon: true } || nextPoll is null || left <= TimeSpan.Zero)
            {
                return route;
            }
            await Task.WhenAny(nextPoll, Task.Delay(left, clock));
        }
    }

    /// <inheritdoc cref="CloneGuard.WhenCheckedAsync"/>
    public Task WhenSpmCheckedAsync(TimeSpan limit) =>
        joined is { Clones: { } clones, Role.Leader: { IsFree: false } lease }
        && membership.RecordOf(lease.OwnerId, lease.Generation) is { } spm
            ? clones.WhenCheckedAsync(spm, limit) : Task.CompletedTask;

    sealed record Joined(SpmRole Role, Func<ITerm, ILeadingPool> PoolOf, CloneGuard? Clones);
}
