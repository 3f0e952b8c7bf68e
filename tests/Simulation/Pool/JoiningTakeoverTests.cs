using OvirtSpm.Contracts;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R36: the SPM dies while another host joins, at the default timeouts.</summary>
public sealed class JoiningTakeoverTests
{
    /// <summary>How the node comes to join, and the seconds from its start to the SPM's death. A join takes up to 50.5 s.</summary>
    public static TheoryData<string, double> Joins =>
    [
        ("first", 1), ("stopped", 16.5), ("crashed", 0), ("rebooted", 29),
        .. from how in (string[])["first", "stopped", "crashed", "rebooted"]
           from step in Enumerable.Range(1, Sweep.Count(sample: 0, whole: 22))
           select (how, step * 2.45),
    ];

    [Theory]
    [MemberData(nameof(Joins))]
    [Trait("sweep", "sim")]
    public void R36_a_dead_SPM_is_deposed_within_six_seconds_while_a_host_joins(string how, double seconds)
    {
        var world = how == "first" ? WithoutThirdHost() : Settled(Quick, 1);
        var spm = world.Leader!;
        var joiner = world.Hosts.Last(host => host != spm);
        Restart(world, joiner, how);
        world.RunFor(Seconds(seconds));
        Assert.DoesNotContain(world.Hosts.SelectMany(host => host.Node?.SpmRole?.Warnings.Select(one => one.Text) ?? []), IsSuspension);
        spm.Reset();
        Serves(world, within: 6);
        Assert.Equal(spm.Id, world.Leader!.LeadingTerm!.Fence.Deposed);
    }

    [Fact]
    public void A_host_that_dies_in_its_join_does_not_suspend_quick_takeover()
    {
        var world = Settled(Quick, 1);
        var spm = world.Leader!;
        var joiner = world.Hosts.Last(host => host != spm);
        Restart(world, joiner, "stopped");
        world.RunFor(Seconds(5));
        joiner.Reset();
        world.RunFor(Seconds(35));
        Assert.DoesNotContain(spm.Node!.SpmRole!.Warnings.Select(one => one.Text), IsSuspension);
        spm.Reset();
        Serves(world, within: 6);
    }

    [Fact]
    public void A_preferred_host_that_is_rebooting_does_not_delay_the_takeover()
    {
        var world = Settled(Quick with { HasPreferences = true }, 1);
        var spm = world.Leader!;
        var preferred = world.Hosts.Last(host => host != spm);
        Assert.Null(Try(world, preferred, () => preferred.Node!.Membership.SetPreferencesAsync(new(100, Maintenance: false))));
        world.RunFor(Seconds(15));
        Restart(world, preferred, "rebooted");
        spm.Reset();
        Serves(world, within: 6);
    }

    [Fact]
    public void A_host_id_that_the_SPM_is_forgetting_does_not_suspend_quick_takeover()
    {
        var world = Settled(Quick, 1);
        var spm = world.Leader!;
        var gone = world.Hosts.Last(host => host != spm);
        Stop(world, gone);
        spm.Post(() => _ = spm.Pool!.AskAsync(new ForgetHostRequest($"{gone.Id}")));
        world.RunFor(Seconds(5));
        Assert.Equal(3, Coordination.Hosts.HostWatch.HeldAsync(world.Domain).GetAwaiter().GetResult().Count);
        spm.Reset();
        Serves(world, within: 6);
    }

    [Fact]
    public void The_message_about_a_silent_SPM_names_the_long_wait_only_where_quick_takeover_does_not_apply()
    {
        var world = Settled(Quick, 1, isBusy: false);
        var followers = world.Hosts.Where(host => host != world.Leader).ToList();
        var (asking, other) = (followers[0], followers[1]);
        Assert.Equal("If it is dead, another host takes over within seconds.", Outlook());
        _ = new Downgrade(world, other);
        world.RunFor(Seconds(35));
        Assert.Matches(@"another host takes over within 1\d\d s\.$", Outlook());

        string Outlook() => Assert.IsType<Api.Client.LeaderRoute.There>(asking.Node!.Leader.Route()).Silence!.Outlook();
    }

    private static bool IsSuspension(string problem) => problem.StartsWith("quick takeover is suspended", StringComparison.Ordinal);

    private static PoolWorld WithoutThirdHost()
    {
        var world = new PoolWorld(Quick, 1);
        world.Hosts[2].Reset();
        world.RunUntil(IsFull, Seconds(60), "an SPM");
        new PoolClient(world, volumes: 4, meanMilliseconds: 200).Begin();
        world.RunUntil(w => w.Acknowledgements > 10, Seconds(60), "the first extends");
        return world;
    }

    private static void Restart(PoolWorld world, PoolHost host, string how)
    {
        switch (how)
        {
            case "stopped":
                Stop(world, host);
                break;
            case "crashed":
                host.Kill();
                break;
            case "rebooted":
                host.Reset();
                break;
        }
        host.Start();
    }

    /// <summary>Stops the node in good order, and keeps its supervisor from starting it again.</summary>
    private static void Stop(PoolWorld world, PoolHost host)
    {
        host.Stop();
        world.RunUntil(_ => !host.IsUp, Seconds(30), "the node's exit");
        host.Start();
        host.Kill();
    }
}
