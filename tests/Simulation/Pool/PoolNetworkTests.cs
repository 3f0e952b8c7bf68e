using OvirtSpm.Simulation.Campaigns;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R32: the network between the hosts fails, and every host reaches the LUN.</summary>
public class PoolNetworkTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// The worst moments: the others look at the lease every two seconds, and hosts miss each other at different times.
    [Fact]
    public void An_SPM_that_no_other_host_reaches_is_replaced_within_15_seconds()
    {
        List<TimeSpan> took = [];
        for (var seed = 500ul; seed < 530; seed++)
        {
            var world = Calm(hosts: 3 + (int)(seed % 3), seed);
            var old = world.Leader!;
            Cut(world, (from, to) => from == old.Id || to == old.Id);
            var cutAt = world.Scheduler.Now;
            world.RunUntil(w => w.Leader is { } now && now != old, Minute, "another SPM");
            took.Add(world.Scheduler.Now - cutAt);
        }

        output.WriteLine(FormattableString.Invariant($"replaced after {took.Min().TotalSeconds:0.0} to {took.Max().TotalSeconds:0.0} s"));
        Assert.InRange(took.Max(), TimeSpan.FromSeconds(8), NetworkRounds.Bound);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void When_a_whole_switch_fails_the_SPM_stays(int hosts)
    {
        var world = Calm(hosts, seed: 540);
        var epoch = world.Leader!.LeadingTerm!.Fence.Epoch;
        Cut(world, (_, _) => true);
        world.RunFor(5 * Minute);
        world.Network.Torn.Clear();
        world.RunFor(Minute);
        Assert.Equal(epoch, world.Leader?.LeadingTerm?.Fence.Epoch);
    }

    /// Two hosts lost their power: they seem to live on the LUN for another two minutes, and what they said there stays.
    [Fact]
    public void An_SPM_whose_neighbours_died_stays()
    {
        var world = Calm(hosts: 4, seed: 550);
        var leader = world.Leader!;
        var epoch = leader.LeadingTerm!.Fence.Epoch;
        foreach (var host in world.Hosts.Where(host => host != leader).Take(2))
        {
            host.Reset();
        }

        world.RunFor(5 * Minute);
        Assert.Equal(epoch, world.Leader?.LeadingTerm?.Fence.Epoch);
    }

    [Theory]
    [InlineData(33, 10)]
    [InlineData(544, 20)]
    [Trait("suite", "sim")]
    public void Networks_that_fail_in_parts_leave_one_SPM_that_others_reach(int firstSeed, int seeds)
    {
        foreach (var hosts in (int[])[3, 5])
        {
            var campaign = new Campaign((ulong)firstSeed, seeds, hosts, cuts: true);
            campaign.Run(threads: 2);
            output.WriteLine($"{hosts} hosts: {string.Join(", ", campaign.SeedsWith.Select(with => $"{with.Key} {with.Value}"))}");
            Assert.True(campaign.Failure is null, $"./spm simulate --seed {campaign.Failure?.Seed} --seeds 1 --hosts {hosts} --cuts --trace: {campaign.Failure?.Verdict}");
        }
    }

    private static PoolWorld Calm(int hosts, ulong seed)
    {
        var world = new PoolWorld(new PoolOptions(hosts, IoTimeoutSeconds: 10, WatchdogTimeoutSeconds: 30) { HasProbes = true }, seed);
        world.RunUntil(w => w.Leader is not null, 5 * Minute, "an SPM");
        world.RunFor(2 * Minute + TimeSpan.FromMilliseconds(world.Choice.Pick(20_000, "when")));
        return world;
    }

    private static void Cut(PoolWorld world, Func<int, int, bool> isGone) =>
        world.Network.Torn.UnionWith(from one in world.Hosts from other in world.Hosts where one != other && isGone(one.Id, other.Id) select (one.Id, other.Id));
}
