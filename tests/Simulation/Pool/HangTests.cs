using OvirtSpm.Contracts;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R64 at the default timeouts, with agents that need 2 s. R38 would wait for 80 s.</summary>
public sealed class HangTests
{
    private PoolWorld world = null!;
    private PoolHost spm = null!, victim = null!;

    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, Sweep.Seeds(sample: 1, whole: 8)).Select(seed => (ulong)seed)];

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R64_a_host_with_separate_networks_that_hangs_is_fenced_within_23_seconds(ulong seed)
    {
        Settle(seed);

        victim.Freeze();
        Unplug(victim);

        Assert.InRange(DemandFor(Seconds(30))!.Value, Seconds(15), Seconds(23));
        Assert.Equal(["off", "on"], world.AgentActions);
    }

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R64_an_SPM_that_hangs_is_fenced_by_its_successor_within_25_seconds(ulong seed)
    {
        Settle(seed);
        victim = spm;

        victim.Freeze();
        Unplug(victim);

        Assert.InRange(DemandFor(Seconds(30))!.Value, Seconds(15), Seconds(25));
    }

    [Fact]
    public void R64_the_outlets_are_used_without_waiting_for_a_dead_controller()
    {
        Settle(seed: 1);

        victim.Reset();
        world.Controller!.Burnt = victim;

        Assert.InRange(DemandFor(Seconds(30))!.Value, Seconds(15), Seconds(23));
        Assert.Equal(["off", "on"], world.AgentActions);
    }

    [Fact]
    public void R64_a_host_that_has_long_been_dead_delays_no_fence()
    {
        Settle(seed: 1, hosts: 4);
        var dead = world.Hosts.First(host => host != spm && host != victim);
        dead.Freeze();
        Unplug(dead);
        world.RunFor(Seconds(200));

        victim.Freeze();
        Unplug(victim);

        Assert.NotNull(DemandFor(Seconds(23)));
    }

    [Theory]
    [InlineData("has promised nothing")]
    [InlineData("has no route")]
    [InlineData("answers")]
    [InlineData("has answered once")]
    [InlineData("is late after a stall of the array")]
    public void R64_a_healthy_host_that_is_silent_for_a_minute_keeps_its_power(string what)
    {
        Settle(seed: 1, isPromised: what != "has promised nothing");
        world.IsRouted = what == "has no route";
        victim.Path.Cut();
        if (what == "has answered once")
        {
            world.RunFor(Seconds(5));
        }

        if (what != "answers")
        {
            Unplug(victim);
        }

        if (what == "is late after a stall of the array")
        {
            var others = world.Hosts.Where(host => host != victim).ToList();
            others.ForEach(host => host.Path.Cut());
            world.RunFor(Seconds(4));
            others.ForEach(host => host.Path.Heal());
        }

        Assert.Null(DemandFor(Seconds(60)));
        Assert.Empty(world.AgentActions);
    }

    [Theory]
    [InlineData("a follower")]
    [InlineData("a follower that does not beat")]
    [InlineData("the SPM")]
    public void R64_of_two_hosts_among_five_that_fall_silent_together_neither_is_fenced_early(string second)
    {
        Settle(seed: 1, hosts: 5, allBeat: second != "a follower that does not beat");
        var other = second == "the SPM" ? spm : world.Hosts.Last(host => host != spm);

        foreach (var host in (PoolHost[])[victim, other])
        {
            host.Path.Cut();
            Unplug(host);
        }

        Assert.Null(DemandFor(Seconds(55), victim, other));
        Assert.Empty(world.AgentActions);
    }

    [Fact]
    public void R58_a_node_renews_its_host_id_while_it_adopts_its_volumes()
    {
        Settle(seed: 1);
        victim.Kill();
        var map = world.Places.Spm + world.Domain.Layout.MapOffsetBytes(victim.Id, 0);
        victim.Path.NeverReturns = io => victim.Node?.Membership.IsValid == true && !io.IsWrite && io.Overlaps(map, 1);

        victim.RestartAfter(Seconds(1));
        world.RunFor(Seconds(200));

        Assert.Null(victim.Node!.SpmRole);
        Assert.True(victim.Node.Membership.IsValid);
    }

    private void Settle(ulong seed, int hosts = 3, bool isPromised = true, bool allBeat = true)
    {
        world = Settled(Quick with { Hosts = hosts, WatchesPower = true, HasSeparateNetworks = isPromised }, seed, isBusy: false);
        (spm, world.Agent) = (world.Leader!, AgentBehavior.LeavesOff);
        victim = world.Hosts.First(host => host != spm);
        world.Controller = new(Seconds(2)) { HasOutlets = true, HostWithoutFiles = allBeat ? null : world.Hosts.Last(host => host != spm) };
        world.RunFor(Seconds(45) + TimeSpan.FromMilliseconds(world.Choice.Pick(20_000, "until the fault")));
    }

    private void Unplug(PoolHost host) => world.Network.Cuts.UnionWith(world.Hosts.Select(other => (other.Id, host.Id)));

    /// <summary>Asks for the fence of the victim, or of these hosts, again and again.</summary>
    /// <returns>After how long one was fenced; null if none was.</returns>
    private TimeSpan? DemandFor(TimeSpan limit, params PoolHost[] silent)
    {
        silent = silent is [] ? [victim] : silent;
        for (var began = world.Scheduler.Now; world.Scheduler.Now - began < limit; world.RunFor(Seconds(0.25)))
        {
            if (world.Hosts.Except(silent).FirstOrDefault(host => host.Pool is not null) is { } leader
                && silent.Any(host => Try(world, leader, () => RequestAsync(leader, host)) is null))
            {
                return world.Scheduler.Now - began;
            }
        }

        return null;
    }

    private static Task RequestAsync(PoolHost leader, PoolHost host) =>
        leader.NeedingDiskAsync(() => leader.Pool!.AskAsync(new FenceHostRequest { Host = $"{host.Id}" }));
}
