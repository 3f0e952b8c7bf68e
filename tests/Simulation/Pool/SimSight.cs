using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Heartbeats between the hosts as one life of one host sees them, and what hosts say about them on the LUN.</summary>
internal sealed class SimSight : INetworkView
{
    private readonly PoolWorld world;
    private readonly PoolHost host;
    private readonly Membership membership;
    private readonly TimeProvider clock;
    private readonly NetworkReports reports = new();
    private readonly Link[] links;
    private TimeSpan readAt;

    public SimSight(PoolWorld world, PoolHost host, Membership membership, TimeProvider clock)
    {
        (this.world, this.host, this.membership, this.clock) = (world, host, membership, clock);
        links = [.. world.Hosts.Select(_ => new Link())];
        Look();
    }

    public NetworkView? Now { get; private set; }

    private List<HostView> Living =>
        [.. (membership.Keeper?.Hosts.Snapshot() ?? []).Where(there => there.Id != host.Id && there.State == HostState.Live)];

    public async Task<bool[]> ProbeAsync()
    {
        bool[] accepted = [.. Living.Select(there => world.Hosts[there.Id - 1].IsUp && world.Network.Answers(host.Id, there.Id))];
        if (accepted.Contains(false))
        {
            await Coordination.Pause.ForAsync(Api.Client.NodeSocket.AnswerLimit, clock, CancellationToken.None);
        }

        return accepted;
    }

    /// <summary>A host is missed a few seconds after its last answer, and back a few seconds after the first.</summary>
    private void Look()
    {
        var now = clock.GetElapsedTime(0);
        foreach (var other in world.Hosts.Where(other => other != host))
        {
            var link = links[other.Id - 1];
            var answers = other.IsUp && !other.IsFrozen && world.Network.Answers(host.Id, other.Id)
                && !host.HasSlowMesh && !other.HasSlowMesh;
            if (answers != link.Answers)
            {
                (link.Answers, link.ChangesAt) = (answers, now + TimeSpan.FromMilliseconds(answers ? world.Choice.Pick(5000, "back after") : 3000 + world.Choice.Pick(1500, "missed after")));
            }

            link.IsReached = now >= link.ChangesAt ? answers : link.IsReached;
        }

        var living = Living;
        var reached = living.Count(there => links[there.Id - 1].IsReached);
        host.Misses = reached < living.Count;
        if (!host.Path.IsDown)
        {
            Report(now, reached);
        }

        Now = membership.IsValid
            ? NetworkView.Of([.. living.Select(there => reports.Of(now, there.Id, links[there.Id - 1].IsReached, mayLead: true))])
            : null;
        clock.CreateTimer(_ => Look(), null, NetworkView.ReadEvery, Timeout.InfiniteTimeSpan);
    }

    private void Report(TimeSpan now, int reached)
    {
        // Heartbeats tell, too, whom their sender misses.
        var isWhole = !host.Misses && !world.Hosts.Any(other => other.Misses && links[other.Id - 1].IsReached);
        if (membership.IsValid && reports.IsDue(now, reached, isWhole))
        {
            reports.Published(now, reached);
            world.Scheduler.After(TimeSpan.FromMilliseconds(1 + world.Choice.Pick(500, "said after")), () => host.Reaches = (host.Reaches.Sequence + 1, reached));
        }

        if (!host.HasTerm && !host.Misses && now - readAt < TimeSpan.FromSeconds(10))
        {
            return;
        }

        readAt = now;
        foreach (var other in world.Hosts.Where(other => other != host && other.Reaches.Sequence > 0))
        {
            reports.Read(now, other.Id, other.Reaches.Sequence, other.Reaches.Count);
        }
    }

    private sealed class Link
    {
        public bool Answers { get; set; }

        public bool IsReached { get; set; }

        public TimeSpan ChangesAt { get; set; }
    }
}
