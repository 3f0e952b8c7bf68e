using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Simulation.Pool;

/// <summary>A host restarts with a build that spares nothing. C16: no SPM is deposed while that build holds the host id.</summary>
/// <remarks>The build counts only if it joined before the deposing host's last poll. R36 promises nothing about a later join.</remarks>
internal sealed class Downgrade
{
    private readonly PoolWorld world;
    private readonly PoolHost downgraded;
    private readonly Dictionary<PoolHost, (LeaderView Lease, ulong Generation)> polls = [];

    public Downgrade(PoolWorld world, PoolHost host)
    {
        (this.world, downgraded, world.Downgrade) = (world, host, this);
        host.SparesDeposed = false;
        host.Kill();
        host.RestartAfter(TimeSpan.FromSeconds(1));
    }

    public static void Schedule(PoolWorld world, TimeSpan within) =>
        world.Scheduler.After(TimeSpan.FromMilliseconds(world.Choice.Pick((int)within.TotalMilliseconds, "time to the downgrade")), () =>
        {
            if (world.Hosts.FirstOrDefault(host => host is { IsUp: true, IsFrozen: false, HasRole: false }) is { } host)
            {
                world.Downgrade = new Downgrade(world, host);
            }
        });

    public void Check()
    {
        foreach (var host in world.Hosts.Where(host => host != downgraded))
        {
            var hasPolled = polls.TryGetValue(host, out var poll);
            if (host.Node?.SpmRole is { Role: RoleName.Following, Leader: { } lease } && !ReferenceEquals(lease, poll.Lease))
            {
                polls[host] = (lease, GenerationOfTheBuild());
            }
            else if (hasPolled && host.HasTerm && polls.Remove(host) && HasDeposed(host, poll.Lease) && IsObstacle(host, poll.Generation))
            {
                world.Fail($"C16, R36: host {host.Id} deposed host {poll.Lease.OwnerId} while host {downgraded.Id} spares nothing");
            }
        }
    }

    private bool HasDeposed(PoolHost host, LeaderView lease) =>
        !lease.IsFree && lease.OwnerId != downgraded.Id && host.Node!.SpmRole!.Term!.Fence.Deposed == lease.OwnerId;

    private bool IsObstacle(PoolHost host, ulong generation) => generation != 0 && generation == GenerationOfTheBuild()
        && host.Node!.Membership.Keeper!.Hosts.Find(downgraded.Id)?.State != HostState.Dead;

    /// <returns>The generation that the build holds on the LUN; 0 if it holds none.</returns>
    private ulong GenerationOfTheBuild()
    {
        var sector = new byte[world.Domain.SectorSize];
        world.Domain.Ids.ReadAsync(world.Domain.Geometry.HostIdOffset(downgraded.Id), sector).AsTask().GetAwaiter().GetResult();
        var isHeld = LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease) == RecordError.None && lease!.Timestamp != 0;
        // Compare the bytes, because a mutant changes IsMarked.
        return isHeld && lease != lease!.Marked() ? lease.OwnerGeneration : 0;
    }
}
