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
    private readonly HostProbes probes;
    private readonly Link[] links;
    private bool misses;
    private TimeSpan readAt;

    public SimSight(PoolWorld world, PoolHost host, Membership membership, TimeProvider clock)
    {
        (this.world, this.host, this.membership, this.clock) = (world, host, membership, clock);
        links = [.. world.Hosts.Select(_ => new Link())];
        probes = new HostProbes(ProbeAsync);
        Look();
    }

    public NetworkView? Now { get; private set; }

    private List<HostView> Living =>
        [.. (membership.Keeper?.Hosts.Snapshot() ?? []).Where(there => there.Id != host.Id && there.State == HostState.Live)];

    public async Task<bool[]> ProbeAsync()
    {
        bool[] accepted = [.. Living.Select(there => Accepts(there.Id))];
        if (accepted.Contains(false))
        {
            await Coordination.Pause.ForAsync(Api.Client.NodeSocket.AnswerLimit, clock, CancellationToken.None);
        }

        return accepted;
    }

    private bool Accepts(int other) => world.Hosts[other - 1].IsUp && world.Network.Answers(host.Id, other);

    private async Task<ProbeResult> ProbeAsync(int other, bool mustConnectBack)
    {
        if (Accepts(other))
        {
            return ProbeResult.Reached;
        }

        await Coordination.Pause.ForAsync(Api.Client.NodeSocket.AnswerLimit, clock, CancellationToken.None);
        return ProbeResult.Failed;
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
        var hints = living.ToDictionary(there => there.Id, there => links[there.Id - 1].IsReached ? HostHint.Answering : HostHint.Missed);
        probes.Step(now, hints, host.HasTerm);
        var reached = probes.Answering;
        misses = reached < living.Count;
        if (!host.Path.IsDown)
        {
            Report(now, reached);
        }

        Now = membership.IsValid
            ? NetworkView.Of([.. living.Select(there => reports.Of(now, there.Id, probes.IsReached(there.Id), mayLead: true))])
            : null;
        clock.CreateTimer(_ => Look(), null, NetworkView.ReadEvery / 2, Timeout.InfiniteTimeSpan);
    }

    private void Report(TimeSpan now, int reached)
    {
        if (membership.IsValid && !probes.IsSurveying && reports.IsDue(now, reached, isWhole: !misses))
        {
            reports.Published(now, reached);
            world.Scheduler.After(TimeSpan.FromMilliseconds(1 + world.Choice.Pick(500, "said after")), () => host.Reaches = (host.Reaches.Sequence + 1, reached));
        }

        var needsReports = NetworkView.NeedsReports(host.HasTerm, reached, Living.Count);
        if (now - readAt < (needsReports ? NetworkView.ReadEvery : TimeSpan.FromSeconds(10)))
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
