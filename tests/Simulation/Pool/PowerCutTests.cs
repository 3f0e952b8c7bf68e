using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R58 to R60 at the default timeouts. No agent switches anything here, so only a proof leads to a tag.</summary>
public sealed class PowerCutTests
{
    private static readonly TimeSpan Settling = Seconds(5);

    private PoolWorld world = null!;
    private PoolHost spm = null!, victim = null!;

    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, Sweep.Seeds(sample: 1, whole: 12)).Select(seed => (ulong)seed)];

    private bool IsTagged => FencedBoot.In(world.Group.Tags).Any();

    private IEnumerable<string> Warnings =>
        spm.Node!.Volumes.Warnings.Where(one => one.Code == ProblemCode.FenceUnready).Select(one => one.Text);

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R59_a_follower_that_is_off_is_proven_so_within_fourteen_seconds_and_tagged_only_on_demand(ulong seed)
    {
        Settle(seed);

        victim.Reset();
        world.RunFor(Seconds(14));

        Assert.False(IsTagged);
        Assert.Null(Fence());
        Assert.True(IsTagged);
        Assert.Empty(world.AgentActions);
    }

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R37_the_interim_ends_within_seventeen_seconds_after_the_SPM_has_lost_its_power(ulong seed)
    {
        Settle(seed);

        spm.Reset();

        world.RunUntil(IsFull, Seconds(17), "a full SPM");
        Assert.Empty(world.AgentActions);
    }

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R59_a_host_that_hangs_is_spared_and_its_last_writes_may_land_after_it_loses_power(ulong seed)
    {
        Settle(seed);
        Isolate();
        Assert.Null(DemandFor(Seconds(20 + world.Choice.Pick(20, "it hangs"))));

        victim.Reset();

        Assert.InRange(DemandFor(Seconds(20))!.Value, Settling, Seconds(14));
    }

    [Fact]
    public void R59_a_host_without_a_route_is_proven_off_only_once_it_has_lost_its_power()
    {
        Settle(seed: 1);
        world.IsRouted = true;
        Isolate();
        Assert.Null(DemandFor(Seconds(20)));

        victim.Reset();

        Assert.NotNull(DemandFor(Seconds(20)));
        Assert.Empty(world.AgentActions);
    }

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R58_a_stall_of_the_array_restarts_the_count(ulong seed)
    {
        Settle(seed);
        victim.Reset();
        world.RunFor(Seconds(seed % 2 == 1 ? 7 : 1));

        Array.ForEach(world.Hosts, host => host.Path.Cut());
        world.RunFor(Seconds(seed % 2 == 1 ? 8 : 60));
        Array.ForEach(world.Hosts, host => host.Path.Heal());

        Assert.InRange(DemandFor(Seconds(40))!.Value, Settling, Seconds(20));
    }

    [Fact]
    public void R59_a_proof_never_voids_a_later_boot()
    {
        for (var reads = 1; reads <= 8; reads++)
        {
            Settle(seed: 1, Proven);
            victim.Reset();
            world.RunFor(Seconds(15));
            var left = reads;
            spm.Path.Reading = _ => (--left == 0 ? spm.Freeze : (Action?)null)?.Invoke();
            spm.Post(() => _ = RequestAsync().Exception);
            world.RunUntil(_ => spm.IsFrozen, Seconds(5), "the SPM's read");

            victim.RestartAfter(TimeSpan.Zero);
            world.RunUntil(_ => victim.Node?.Membership.IsValid == true, Seconds(60), "the next boot's join");
            world.RunFor(Seconds(2));
            spm.Thaw();
            world.RunFor(Seconds(10));

            Assert.DoesNotContain(FencedBoot.In(world.Group.Tags), tag => tag == new FencedBoot(victim.Id, victim.Boot));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R60_a_file_that_names_a_spare_machine_gives_no_proof_and_is_reported(bool isEditedLast)
    {
        Settle(seed: 1, prepare: controller => controller.Mistaken = isEditedLast ? null : victim);
        Assert.Equal(!isEditedLast, Warnings.Any());

        world.Controller!.Mistaken = victim;
        Isolate();
        Assert.Null(DemandFor(Seconds(25)));

        world.Network.Heal();
        victim.Thaw();
        world.RunFor(Seconds(30));
        Assert.Contains($"reports that 'host{victim.Id}' is off, but that host is running", Assert.Single(Warnings));
    }

    [Fact]
    public void R60_no_automatic_fence_uses_a_wrong_level_until_it_reports_on()
    {
        Settle(seed: 1, prepare: controller => controller.Mistaken = victim);
        world.Agent = AgentBehavior.CallsOff;

        Isolate();
        Assert.Null(DemandFor(Seconds(60)));
        Assert.Empty(world.AgentActions);

        world.Network.Heal();
        victim.Thaw();
        world.Controller!.IsOtherMachineOn = true;
        world.RunFor(Seconds(150));
        Assert.Empty(Warnings);
    }

    [Fact]
    public void R60_a_level_that_does_not_answer_is_reported_until_it_does()
    {
        Settle(seed: 1, prepare: controller => controller.Answers = false);
        Assert.Contains(Warnings, text => text.Contains($"of 'host{victim.Id}' does not answer", StringComparison.Ordinal));

        world.Controller!.Answers = true;
        world.RunFor(Seconds(130));

        Assert.Empty(Warnings);
    }

    /// <summary>Here the witness is deceived, so only the renewal protects the host.</summary>
    [Theory]
    [InlineData("does not beat")]
    [InlineData("stalls")]
    [InlineData("has stopped its node")]
    public void R58_a_host_that_keeps_its_promise_is_not_proven_off_by_another_machine_that_goes_off(string what)
    {
        Settle(seed: 1, beats: what != "does not beat", prepare: wrong => (wrong.Mistaken, wrong.IsOtherMachineOn) = (victim, true));
        var last = victim.Node!.Membership.Keeper!.LastRenewal;
        world.RunUntil(_ => victim.Node.Membership.Keeper.LastRenewal != last, Seconds(30), "a renewal");

        world.Network.Cuts.Add((spm.Id, victim.Id));
        world.Controller!.IsOtherMachineOn = false;
        if (what == "has stopped its node")
        {
            victim.Stop();
            world.RunUntil(_ => !victim.IsUp, Seconds(10), "the node's exit");
        }

        if (what != "does not beat")
        {
            victim.Path.Cut();
            Assert.Null(DemandFor(Seconds(what == "stalls" ? 9.9 : 60)));
            victim.Path.Heal();
        }

        Assert.Null(DemandFor(Seconds(60)));
    }

    /// <summary>The SPM's table of host ids shows a release only after its next scan, so the stop falls at several times.</summary>
    [Fact]
    public void R59_a_host_that_has_just_released_its_host_id_is_not_proven_off()
    {
        for (var delay = 0; delay < 20; delay += 4)
        {
            Settle(seed: 1, prepare: wrong => (wrong.Mistaken, wrong.IsOtherMachineOn) = (victim, true));
            world.RunFor(Seconds(delay));
            world.Network.Cuts.Add((spm.Id, victim.Id));
            world.Controller!.IsOtherMachineOn = false;

            victim.Stop();
            world.RunUntil(_ => !victim.IsUp, Seconds(10), "the node's exit");
            victim.Path.Cut();

            Assert.Null(DemandFor(Seconds(25)));
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void R62_only_a_restarted_node_keeps_its_host_id_and_joins_at_once(bool isRestart, bool isSpm)
    {
        Settle(seed: 1, beats: false);
        var host = isSpm ? spm : victim;

        host.IsRestarting = isRestart;
        host.Stop();
        world.RunUntil(_ => !host.IsUp, Seconds(3), "the node's exit");
        world.RunUntil(_ => host.IsUp, Seconds(6), "the next process");
        world.RunFor(Seconds(1));

        Assert.Equal(isRestart, host.Node!.Membership.IsValid);
    }

    private void Settle(ulong seed, PoolOptions? options = null, bool beats = true, Action<SimController>? prepare = null)
    {
        world = Settled((options ?? Quick) with { WatchesPower = true }, seed, isBusy: false);
        (spm, world.Agent) = (world.Leader!, AgentBehavior.Unreachable);
        victim = world.Hosts.First(host => host != spm);
        world.Controller = new(Seconds(seed % 2 == 1 ? 0.1 : 2)) { HostWithoutFiles = beats ? null : victim };
        prepare?.Invoke(world.Controller);
        world.RunFor(Seconds(45) + TimeSpan.FromMilliseconds(world.Choice.Pick(20_000, "until the fault")));
    }

    private void Isolate()
    {
        victim.Freeze();
        world.Network.Cuts.Add((spm.Id, victim.Id));
    }

    private Task RequestAsync() => spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(new FenceHostRequest { Host = $"{victim.Id}" }));

    private Refusal? Fence() => Try(world, spm, RequestAsync);

    /// <summary>Asks for the victim's fence again and again.</summary>
    /// <returns>After how long it was tagged; null if it was not.</returns>
    private TimeSpan? DemandFor(TimeSpan limit)
    {
        for (var began = world.Scheduler.Now; world.Scheduler.Now - began < limit; world.RunFor(Seconds(0.1)))
        {
            if (spm.Pool is not null && Fence() is null)
            {
                return world.Scheduler.Now - began;
            }
        }

        return null;
    }
}
