using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Failover at the default timeouts, on the simulation's clock.</summary>
public sealed class QuickTakeoverTests
{
    /// <summary>The takeover, the proof of death, and the two polls that commit the proof and end the term.</summary>
    static readonly TimeSpan InterimLimit = Seconds(6 + 140 + 1);

    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, Sweep.Count(sample: 1, whole: 10)).Select(seed => (ulong)seed)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R33_a_killed_SPM_that_restarts_after_a_second_serves_within_four(ulong seed)
    {
        var world = Settled(Proven with { Hosts = seed % 2 == 0 ? 1 : 3 }, seed);
        var spm = world.Leader!;
        spm.Kill();
        spm.RestartAfter(Seconds(1));
        Serves(world, within: 4);
    }

    [Fact]
    public void Others_take_over_as_soon_as_a_late_restart_begins_to_join()
    {
        var world = Settled(Proven, 1);
        var spm = world.Leader!;
        spm.Kill();
        spm.RestartAfter(Seconds(35));
        world.RunFor(Seconds(35));
        Serves(world, within: 4);
        Assert.False(spm.Node!.Membership.IsValid);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void A_dead_SPM_is_deposed_within_six_seconds_and_the_interim_lasts_until_it_is_proven_dead(ulong seed)
    {
        var world = Settled(Quick, seed);
        var (spm, diedAt) = (world.Leader!, world.Scheduler.Now);
        spm.Reset();
        Serves(world, within: 6);
        Assert.Equal(spm.Id, world.Leader!.LeadingTerm!.Fence.Deposed);
        Assert.Contains("interim", Ask(world, new CreateVolumeRequest($"{Guid.Empty}", null, 1 << 20, "cow", null))!.Message,
            StringComparison.Ordinal);
        // A move takes "the volume is gone" as final, which an interim SPM cannot know.
        var departure = Assert.Throws<Refusal>(() => world.Leader.Pool!.Has(new DepartureRequest("gone", Guid.Empty, "move")));
        Assert.Contains("interim", departure.Message, StringComparison.Ordinal);
        world.RunUntil(IsFull, InterimLimit - (world.Scheduler.Now - diedAt), "a full term");
        Assert.True(world.Scheduler.Now - diedAt > world.Timing.HostDead - Seconds(1));
    }

    [Fact]
    public void R54_only_a_full_term_lets_the_hosts_keep_the_slots_that_they_read()
    {
        var world = Settled(Quick, 1);
        var (spm, former) = (world.Leader!, world.Leader!.LeadingTerm!.Fence.Epoch);
        spm.Reset();
        Serves(world, within: 6);
        Assert.Equal((spm.Id, former), (world.Leader!.LeadingTerm!.Fence.Deposed, AnnouncedEpoch()));
        world.RunUntil(IsFull, InterimLimit, "a full term");
        Assert.Equal(world.Leader!.LeadingTerm!.Fence.Epoch, AnnouncedEpoch());

        ulong AnnouncedEpoch()
        {
            var sector = new byte[world.Domain.SectorSize];
            Assert.True(world.Domain.Spm.ReadAsync(SpmLayout.SlotChangesOffsetBytes, sector).AsTask().IsCompletedSuccessfully);
            SlotChanges.TryParse(sector, world.Domain.Superblock.Pool, out var changes);
            return changes!.Epoch;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void An_SPM_that_stalls_at_a_write_of_a_commit_loses_nothing_and_resigns_when_it_resumes(int write)
    {
        var world = Settled(Quick, 1);
        var spm = world.Leader!;
        spm.Aim = new PoolAim(AimedAt.Commit, write, io =>
        {
            io.Held = Seconds(10);
            world.Scheduler.After(TimeSpan.Zero, spm.Freeze);
        });
        new PoolClient(world, volumes: 8, meanMilliseconds: 100).Begin();
        world.RunUntil(_ => spm.IsFrozen, Seconds(60), "a commit");
        world.RunFor(Seconds(10));
        Assert.Equal(spm.Id, world.Leader!.LeadingTerm!.Fence.Deposed);
        var interim = world.Leader.LeadingTerm.Fence.Epoch;
        spm.Thaw();
        world.RunUntil(w => IsFull(w) && w.Leader!.LeadingTerm!.Fence.Epoch > interim, Seconds(3), "the end of the interim");
        Assert.All(world.Metadata.Images, copy => Assert.True(copy.Group!.Epoch > interim));
        Assert.Equal(6, world.Leader!.Node!.Membership.Terms.Announced!.TimeoutSeconds);
    }

    [Fact]
    public void The_patience_returns_to_three_seconds_an_hour_after_a_false_suspicion()
    {
        var world = Settled(Quick, 2, isBusy: false);
        var spm = world.Leader!;
        spm.Freeze();
        world.RunFor(Seconds(6));
        spm.Thaw();
        world.RunFor(TimeSpan.FromMinutes(59));
        Assert.Equal(6, world.Leader!.Node!.Membership.Terms.Announced!.TimeoutSeconds);
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal(3, world.Leader!.Node!.Membership.Terms.Announced!.TimeoutSeconds);
    }

    [Theory]
    [InlineData(60)]
    [InlineData(200)]
    public void Storage_that_stalls_for_all_hosts_gets_nobody_deposed_or_fenced(int seconds)
    {
        var world = Settled(Quick with { HasWatchdog = false }, 3);
        Array.ForEach(world.Hosts, host => host.Path.Cut());
        world.RunFor(Seconds(seconds));
        Array.ForEach(world.Hosts, host => host.Path.Heal());
        world.RunFor(Seconds(120));
        Assert.True(IsFull(world));
        Assert.Equal((0, 0), (world.Metadata.InterimCommits, world.Stats.Fencings));
    }

    [Fact]
    public void R36_beside_an_unmarked_host_id_no_term_is_deposed_and_the_status_says_why()
    {
        var (world, old) = Enumerable.Range(1, 3).Select(id => (World: Settled(Quick with { SparesNothing = id }, 4), Id: id))
            .First(one => one.World.Leader!.Id != one.Id);
        var spm = world.Leader!;
        Assert.Contains(spm.Node!.SpmRole!.Warnings.Select(one => one.Text), problem =>
            problem.Contains($"'host{old}' (host id {old}) is not held by a node", StringComparison.Ordinal));
        // Such a program deposes nobody itself.
        var earlier = world.Hosts[old - 1];
        Assert.Null(Try(world, earlier, () => earlier.Node!.Membership.SetPreferencesAsync(new(0, Maintenance: true))));
        spm.Reset();
        world.RunFor(Seconds(130));
        Assert.Null(world.Leader);
        world.RunUntil(IsFull, Seconds(35), "a proven takeover");
    }

    [Fact]
    public void Setting_the_mode_takes_effect_in_a_new_term()
    {
        var world = Settled(Proven, 5);
        foreach (var mode in new[] { "quick", "proven" })
        {
            Assert.Null(Ask(world, new SpaceRequest(Takeover: mode)));
            world.RunFor(Seconds(3));
            Assert.Equal(mode == "quick", world.Leader!.LeadingTerm!.Fence.IsOpen);
        }
        world.Leader!.Reset();
        world.RunFor(Seconds(100));
        Assert.Null(world.Leader);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R38_a_disk_is_taken_from_a_host_that_is_off_and_never_from_one_whose_node_has_crashed(bool isOff)
    {
        var world = Settled(Quick, 6, isBusy: false);
        var (spm, volume) = (world.Leader!, "11111111-0000-0000-0000-000000000001");
        var victim = world.Hosts.First(host => host != spm);
        Assert.Null(Ask(world, new CreateVolumeRequest(volume, null, 1 << 30, "cow", null)));
        Assert.Null(Try(world, victim, () => victim.Activator!.ActivateAsync(volume, readOnly: false)));
        // H3 would shorten the wait.
        world.HidesPowerState = true;
        ((Action)(isOff ? victim.Reset : victim.Kill))();
        world.RunFor(Seconds(55));
        world.Agent = AgentBehavior.Works;
        Assert.NotNull(Try(world, spm, () => spm.ActivateAsync(volume)));
        world.RunFor(Seconds(46));
        Assert.Equal((isOff, isOff ? 1 : 0), (Try(world, spm, () => spm.ActivateAsync(volume)) is null, world.Stats.Fencings));
    }

    [Fact]
    public void R39_a_fenced_host_is_powered_on_again_even_if_the_term_ends_before_the_tag_is_committed()
    {
        var world = Settled(Quick, 6, isBusy: false);
        var spm = world.Leader!;
        var victim = world.Hosts.First(host => host != spm);
        victim.Reset();
        Task? fencing = null;
        (world.Agent, world.HidesPowerState) = (AgentBehavior.Works, true);
        spm.Post(() => fencing = FenceAsync(spm, victim));
        world.RunUntil(w => w.Stats.Fencings > 0, Seconds(60), "the agent");
        spm.LeadingTerm!.Fence.Close("the term ends");
        Assert.Contains("but its volumes were not released", Try(world, spm, () => fencing!)!.Message, StringComparison.Ordinal);
        world.RunUntil(_ => victim.IsUp, Seconds(3), "the host's next boot");
    }

    [Fact]
    public void R34_a_deposed_SPM_whose_writer_is_stuck_stops_serving()
    {
        var world = Settled(Quick, 1);
        var spm = world.Leader!;
        spm.Aim = new PoolAim(AimedAt.Commit, 0, io =>
        {
            io.Held = Seconds(40);
            world.Scheduler.After(TimeSpan.Zero, spm.Freeze);
        });
        new PoolClient(world, volumes: 8, meanMilliseconds: 100).Begin();
        world.RunUntil(_ => spm.IsFrozen, Seconds(60), "a commit");
        world.RunFor(Seconds(10));
        spm.Thaw();
        world.RunUntil(_ => !spm.HasTerm, Seconds(6), "the end of the deposed term");
    }

    [Fact]
    public void R35_an_open_term_leaves_a_stale_header_to_the_next_takeover()
    {
        var world = Settled(Quick, 1, isBusy: false);
        var (spm, header) = (world.Leader!, new byte[world.Disk.SectorSize]);
        var term = spm.LeadingTerm!;
        world.Disk.Bytes.Read(4096, header);
        Assert.Null(Ask(world, new TrimRequest()));
        var seqno = term.Seqno;
        world.Disk.Bytes.Write(4096, header);
        world.RunUntil(w => w.Leader?.LeadingTerm?.Fence.Epoch > term.Fence.Epoch, Seconds(3), "the next term");
        Assert.Equal((seqno, 1), (term.Seqno, (int)spm.Node!.Counters.StaleWrites));
    }
}
