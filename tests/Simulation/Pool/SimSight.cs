using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Simulation.Pool;

/// <summary>The probes of one generation of one host, and what hosts report about theirs on the LUN.</summary>
internal sealed class SimSight : INetworkView
{
    private readonly PoolWorld world;
    private readonly PoolHost host;
    private readonly Membership membership;
    private readonly TimeProvider clock;
    private readonly PeerReach reach;
    private TimeSpan readAt;

    public SimSight(PoolWorld world, PoolHost host, Membership membership, TimeProvider clock)
    {
        (this.world, this.host, this.membership, this.clock) = (world, host, membership, clock);
        reach = new PeerReach(ProbeAsync);
        Look();
    }

    public NetworkView? Now { get; private set; }

    private async Task<ProbeResult> ProbeAsync(int other, bool mustConnectBack)
    {
        if (world.Hosts[other - 1].IsUp && world.Network.Answers(host.Id, other))
        {
            return ProbeResult.Reached;
        }

        await Coordination.Pause.ForAsync(Api.Client.NodeSocket.AnswerLimit, clock, CancellationToken.None);
        return ProbeResult.Failed;
    }

    private void Look()
    {
        var now = clock.GetElapsedTime(0);
        var living = (membership.Keeper?.Hosts.Snapshot() ?? []).Where(there => there.Id != host.Id && there.State == HostState.Live);
        reach.List(new Candidate(host.Id, 0, MayLead: true), living.Select(there => new Candidate(there.Id, 0, MayLead: true)));
        if (!host.Path.IsDown)
        {
            ReadReports(now);
        }

        var leader = host.Node?.SpmRole?.Leader is { IsReadable: true, IsFree: false } seen ? seen.OwnerId : (int?)null;
        reach.Step(now, host.HasTerm ? host.Id : leader);
        if (!host.Path.IsDown && membership.IsValid && reach.IsReportDue(now))
        {
            var count = reach.Count;
            reach.Published(now, count);
            var delay = TimeSpan.FromMilliseconds(1 + world.Choice.Pick(500, "said after"));
            world.Scheduler.After(delay, () => host.Reaches = (host.Reaches.Sequence + 1, count));
        }

        Now = membership.IsValid ? reach.View : null;
        clock.CreateTimer(_ => Look(), null, reach.Pause, Timeout.InfiniteTimeSpan);
    }

    private void ReadReports(TimeSpan now)
    {
        if (now - readAt < (reach.NeedsReports ? NetworkView.ReadEvery : TimeSpan.FromSeconds(10)))
        {
            return;
        }

        readAt = now;
        foreach (var other in world.Hosts.Where(other => other != host && other.Reaches.Sequence > 0))
        {
            reach.Read(now, other.Id, other.Reaches.Sequence, other.Reaches.Count);
        }
    }
}
