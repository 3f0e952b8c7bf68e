using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Which requests fence a dead host that has a disk, and what follows a failure.</summary>
public sealed class FencingScenarioTests
{
    private const string Disk = "11111111-0000-0000-0000-000000000001";

    private readonly PoolWorld world = Settled(Quick, 6, isBusy: false);
    private readonly PoolHost spm, victim;

    public FencingScenarioTests()
    {
        (spm, world.Agent) = (world.Leader!, AgentBehavior.LeavesOff);
        victim = world.Hosts.First(host => host != spm);
        Assert.Null(Ask(world, new CreateVolumeRequest(Disk, null, 1 << 30, "cow", null)));
        Assert.Null(Try(world, victim, () => victim.ActivateAsync(Disk)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R38_queries_and_clean_up_fence_no_host_and_a_deletion_does(bool isInTask)
    {
        var task = new LiveMark(LiveKind.Departure, victim.Id, 7).Task;
        Assert.Null(isInTask ? Ask(world, new LiveStep.Departure(Guid.Parse(Disk)) { Task = task }) : null);
        LoseVictim();

        Assert.NotNull(Ask(world, new MeasureVolumeRequest(Disk)));
        Assert.NotNull(Ask(world, new CreateVolumeRequest($"{Guid.AllBitsSet}", null, 0, "cow", null) { Source = Disk }));
        Ask(world, new VolumeChange.Rename("renamed") { Volume = Disk });
        Assert.Null(Ask(world, new TrimRequest()));
        Assert.Empty(world.AgentActions);

        Assert.Null(Try(world, spm, () => spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(new DeleteVolumeRequest(Disk)))));
        Assert.Equal(["off"], world.AgentActions);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 3)]
    public void R39_failed_attempts_end_with_the_power_on_and_stop_until_an_operator_fences(bool isWrongMachine, int attempts)
    {
        (world.Agent, world.HidesPowerState) = (isWrongMachine ? AgentBehavior.Lies : AgentBehavior.Fails, true);
        LoseVictim();
        for (var term = 0; term < 5; term++)
        {
            Assert.NotNull(Activate());
            Assert.NotNull(Activate());
            Assert.Equal(2 * Math.Min(term + 1, attempts), world.AgentActions.Count);
            world.Leader!.LeadingTerm!.Fence.Close("the term ends");
            world.RunFor(Seconds(90));
        }

        Assert.All(world.AgentActions.Chunk(2), actions => Assert.Equal(["off", "on"], actions));
        Assert.Contains($"spm host fence {victim.Id}", Assert.Single(world.Leader!.Pool!.Warnings).Text, StringComparison.Ordinal);
        world.Agent = AgentBehavior.LeavesOff;
        Assert.Null(Try(world, world.Leader, () => FenceAsync(world.Leader, victim)));
        Assert.Null(Activate());
        world.RunFor(Seconds(4));
        Assert.Empty(world.Leader.Pool.Warnings);
    }

    [Fact]
    public void R39_an_attempt_that_is_running_is_not_reported_as_failed()
    {
        (world.Agent, world.AgentHangsFor) = (AgentBehavior.LeavesOff, victim.Id);
        LoseVictim();
        spm.Post(() => _ = FenceAsync(spm, victim));

        world.RunFor(Seconds(30));

        Assert.Equal(["off"], world.AgentActions);
        Assert.DoesNotContain(spm.Pool!.Warnings, warning => warning.Text.Contains("has not succeeded", StringComparison.Ordinal));
    }

    [Fact]
    public void R39_a_controller_that_does_not_answer_uses_up_no_attempt()
    {
        world.Agent = AgentBehavior.Unreachable;
        LoseVictim();
        for (var round = 0; round < 5; round++)
        {
            Assert.NotNull(Activate());
            world.RunFor(Seconds(90));
        }

        Assert.Empty(world.AgentActions);
        Assert.Contains("has not succeeded yet", Assert.Single(spm.Pool!.Warnings).Text, StringComparison.Ordinal);
        world.Agent = AgentBehavior.LeavesOff;
        Assert.Null(Activate());
        Assert.Equal(["off"], world.AgentActions);
        world.RunFor(Seconds(4));
        Assert.Empty(spm.Pool.Warnings);
    }

    [Fact]
    public void R38_a_host_that_returns_while_its_controller_is_asked_is_not_fenced()
    {
        LoseVictim();
        world.AgentAnswersAfter = Seconds(50);
        victim.RestartAfter(Seconds(5));
        Assert.Contains("is not fenced", Fence(onlyIfOff: false)?.Message, StringComparison.Ordinal);
        Assert.Empty(world.AgentActions);
    }

    [Fact]
    public void R39_a_request_for_a_host_that_is_off_spares_one_that_is_on_and_switches_none_on()
    {
        world.HidesPowerState = true;
        LoseVictim();
        for (var round = 0; round < 5; round++)
        {
            Assert.Contains("it is not off", Fence(onlyIfOff: true)?.Message, StringComparison.Ordinal);
        }

        Assert.Empty(world.AgentActions);
        Assert.Empty(spm.Pool!.Warnings);
        world.HidesPowerState = false;
        Assert.Null(Fence(onlyIfOff: true));
        Assert.Null(Activate());
        Assert.Equal(["off"], world.AgentActions);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void R39_a_host_that_was_found_off_is_never_powered_on(bool isForced, bool agentFails)
    {
        world.Agent = agentFails ? AgentBehavior.Fails : AgentBehavior.Works;
        LoseVictim();
        var refusal = isForced ? Try(world, spm, () => FenceAsync(spm, victim)) : Activate();
        Assert.Equal(agentFails, refusal is not null);
        Assert.Equal(["off"], world.AgentActions);
    }

    [Fact]
    public void R40_a_host_that_was_powered_off_just_after_a_renewal_is_not_reported_as_running()
    {
        world.Network.Cuts.Add((spm.Id, victim.Id));
        Assert.Null(Try(world, spm, () => FenceAsync(spm, victim)));
        for (var second = 0; second < 200; second++)
        {
            world.RunFor(Seconds(1));
            Assert.Empty(spm.Pool!.Warnings);
        }
    }

    [Fact]
    public void R40_a_fenced_host_that_stays_off_can_be_forgotten_and_replaced()
    {
        LoseVictim();
        Assert.Null(Activate());
        ForgetHostReply? reply = null;
        spm.Post(async () => reply = await spm.Pool!.AskAsync(new ForgetHostRequest($"{victim.Id}")));
        world.RunUntil(_ => reply is not null, Seconds(200), "the host's removal");
        victim.ReplaceMachine();
        world.RunUntil(_ => victim.Node?.SpmRole is not null, Seconds(30), "the new machine's join");
        Assert.Equal(1, world.Stats.Replacements);
    }

    [Fact]
    public void R37_the_interim_ends_when_the_deposed_host_is_fenced()
    {
        spm.Reset();
        world.RunFor(Seconds(40));
        var refusal = Ask(world, new TrimRequest())!;
        Assert.Equal(FailoverReasons.Interim, refusal.Reason);
        Assert.Matches("about 1[0-3]0 s more", refusal.Message);
        var interim = world.Leader!;
        Assert.Null(Try(world, interim, () => FenceAsync(interim, spm)));
        world.RunUntil(IsFull, Seconds(3), "a full term");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void H3_only_a_host_that_is_off_is_fenced_before_its_host_id_expires(bool isOff)
    {
        world.HidesPowerState = !isOff;
        victim.Reset();
        world.RunFor(Seconds(9));
        Assert.NotNull(Activate());
        world.RunFor(Seconds(43));
        Assert.Equal(isOff, Activate() is null);
        world.RunFor(Seconds(60));
        Assert.Null(Activate());
        Assert.Equal(isOff ? ["off"] : ["off", "on"], world.AgentActions);
    }

    [Fact]
    public void R39_an_agent_that_hangs_delays_no_other_host_and_each_host_is_powered_off_once()
    {
        var other = world.Hosts.Single(host => host != spm && host != victim);
        other.Reset();
        LoseVictim();
        world.AgentHangsFor = other.Id;
        List<int> fenced = [];
        foreach (var host in (PoolHost[])[other, victim, victim])
        {
            spm.Post(async () =>
            {
                await spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(new FenceHostRequest { Host = $"{host.Id}" }));
                fenced.Add(host.Id);
            });
        }

        world.RunFor(Seconds(10));
        Assert.Equal([victim.Id, victim.Id], fenced);
        world.RunUntil(_ => fenced.Contains(other.Id), Seconds(60), "the slow agent's end");
        Assert.Equal(["off", "off"], world.AgentActions);
    }

    private Refusal? Activate() => Try(world, world.Leader!, () => world.Leader!.ActivateAsync(Disk));

    private Refusal? Fence(bool onlyIfOff) => Try(world, spm, () =>
        spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(new FenceHostRequest { Host = $"{victim.Id}", OnlyIfOff = onlyIfOff })));

    private void LoseVictim()
    {
        victim.Reset();
        world.RunFor(Seconds(200));
    }
}
