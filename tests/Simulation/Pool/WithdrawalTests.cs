using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R65 at the default timeouts. The victim has a guest that keeps writing, and its watchdog is not armed.</summary>
public sealed class WithdrawalTests
{
    private const string Disk = "11111111-0000-0000-0000-000000000001";

    private PoolWorld world = null!;
    private PoolHost spm = null!, victim = null!;

    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, Sweep.Seeds(sample: 3, whole: 24)).Select(seed => (ulong)seed)];

    private bool IsTagged => FencedBoot.In(world.Group.Tags).Any();

    private bool HasWithdrawn => victim.Node?.Withdrawal.Problem is not null;

    [Fact]
    public void R65_a_host_whose_reads_fail_withdraws_and_its_last_writes_get_time_to_land()
    {
        Settle(seed: 1);
        victim.Path.IsFailing = true;
        world.RunFor(Seconds(58));
        Assert.Contains("has not expired", Withdraw()?.Message);
        world.RunFor(Seconds(22.1));
        var began = world.Scheduler.Now;

        Assert.Null(Withdraw());

        Assert.InRange(world.Scheduler.Now - began, Seconds(5), Seconds(7));
        Assert.False(victim.GuestOf(Disk).IsServed);
        Assert.Null(Try(world, spm, () => spm.ActivateAsync(Disk)));
        Assert.Empty(world.AgentActions);
    }

    [Fact]
    public void R38_a_host_that_answers_is_not_powered_off_although_it_has_lost_its_storage()
    {
        LoseStorage(seed: 1);

        Assert.NotNull(Try(world, spm, () => spm.ActivateAsync(Disk)));

        Assert.Empty(world.AgentActions);
        Assert.False(HasWithdrawn);
    }

    [Theory]
    [InlineData(true, "no_path_retry")]
    [InlineData(false, "is silent too")]
    public void R65_a_host_whose_requests_are_queued_or_that_is_not_alone_keeps_its_guests(bool isQueued, string why)
    {
        Settle(seed: 1);
        var paths = world.Hosts.Where(host => host == victim || !isQueued && host != spm).Select(host => host.Path).ToList();
        paths.ForEach(path => path.IsFailing = !isQueued);
        if (isQueued)
        {
            victim.Path.Cut();
        }

        world.RunFor(Seconds(300));
        Assert.Contains(why, Withdraw()?.Message);

        paths.ForEach(path => path.IsFailing = false);
        victim.Path.Heal();
        var written = victim.GuestOf(Disk).Written;
        world.RunUntil(_ => victim.GuestOf(Disk).Written > written, Seconds(60), "the guest's next write");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R65_no_boot_is_tagged_while_a_write_of_its_guest_or_its_node_is_in_flight(bool isOfGuest)
    {
        Settle(seed: 1);
        victim.Path.Issuing += io =>
        {
            if (isOfGuest == Stamp.TryParse(io.Data.Span, out _, out _, out _))
            {
                (io.Held, victim.Path.IsFailing) = (Seconds(150), true);
            }
        };
        world.RunUntil(_ => victim.Path.IsFailing, Seconds(30), "the write");
        world.RunFor(Seconds(105));

        Assert.NotNull(Withdraw());
        Assert.True(HasWithdrawn);

        world.RunFor(Seconds(50));
        Assert.Null(Withdraw());
    }

    /// <summary>The seed chooses the moment, and whether the node restarts then.</summary>
    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public void R65_no_write_follows_a_withdrawal_whenever_the_paths_return(ulong seed)
    {
        LoseStorage(seed);
        spm.Post(() => _ = RequestAsync(spm).Exception);
        world.RunUntil(_ => HasWithdrawn, Seconds(5), "the withdrawal");
        var writes = victim.Path.WritesIssued.Count;

        world.RunFor(TimeSpan.FromMilliseconds(world.Choice.Pick(seed % 3 == 0 ? 7000 : 20, "until the paths return")));
        victim.Path.IsFailing = false;
        if (seed % 2 == 1)
        {
            victim.Kill();
            victim.RestartAfter(TimeSpan.Zero);
        }

        world.RunFor(Seconds(60));
        Assert.Null(Withdraw());
        Assert.Equal(writes, victim.Path.WritesIssued.Count);
        Assert.False(victim.GuestOf(Disk).IsServed);
    }

    [Fact]
    public void R65_the_next_SPM_completes_a_withdrawal_and_a_reboot_restores_the_host()
    {
        LoseStorage(seed: 1);
        spm.Post(() => _ = RequestAsync(spm).Exception);
        world.RunUntil(_ => HasWithdrawn, Seconds(5), "the withdrawal");
        spm.Reset();
        spm.RestartAfter(Seconds(20));
        world.RunFor(Seconds(200));
        Assert.False(IsTagged);

        spm = world.Leader!;
        Assert.Null(Withdraw());
        world.RunFor(Seconds(30));
        Assert.Contains("Repair its paths", Assert.Single(spm.Pool!.Warnings, one => one.Code == ProblemCode.HostWithdrawn).Text);

        Reboot();
        Assert.Null(Try(world, victim, () => victim.ActivateAsync(Disk)));
        world.RunFor(Seconds(45));
        Assert.DoesNotContain(spm.Pool!.Warnings, one => one.Code == ProblemCode.HostWithdrawn);
    }

    [Fact]
    public void R65_a_withdrawal_never_voids_a_later_boot()
    {
        LoseStorage(seed: 1, Proven);
        spm.Post(() => _ = RequestAsync(spm).Exception);
        world.RunFor(Seconds(2));
        spm.Freeze();

        Reboot();
        spm.Thaw();
        world.RunUntil(_ => IsTagged, Seconds(20), "the tag");

        Assert.DoesNotContain(new FencedBoot(victim.Id, victim.Boot), FencedBoot.In(world.Group.Tags));
    }

    [Fact]
    public void R65_a_request_for_an_earlier_boot_is_refused()
    {
        Settle(seed: 1);
        var late = new WithdrawRequest(victim.Boot);
        Reboot();
        victim.Path.IsFailing = true;

        Assert.Null(Try(world, victim, () => victim.Node!.Withdrawal.WithdrawAsync(late)));

        Assert.False(HasWithdrawn);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R65_an_operator_has_a_host_withdraw_at_once_and_powers_off_one_that_cannot(bool readsFail)
    {
        Settle(seed: 1);
        victim.Path.IsFailing = readsFail;
        if (!readsFail)
        {
            victim.Path.Cut();
        }

        Assert.Null(Try(world, spm, () => FenceAsync(spm, victim)));

        Assert.True(IsTagged);
        Assert.Equal(readsFail ? [] : ["off", "on"], world.AgentActions);
    }

    private Task<FenceHostReply> RequestAsync(PoolHost leader) =>
        leader.Pool!.AskAsync(new FenceHostRequest { Host = $"{victim.Id}", Withdraw = [] });

    private Refusal? Withdraw() => Try(world, spm, () => RequestAsync(spm));

    private void Settle(ulong seed, PoolOptions? options = null)
    {
        world = Settled((options ?? Quick) with { Withdraws = true }, seed, isBusy: false);
        (spm, world.Agent, world.GuestPauseMilliseconds) = (world.Leader!, AgentBehavior.LeavesOff, 500);
        victim = world.Hosts.First(host => host != spm);
        Assert.Null(Ask(world, new CreateVolumeRequest(Disk, null, 128L << 20, "cow", null)));
        Assert.Null(Try(world, victim, () => victim.ActivateAsync(Disk)));
        world.RunFor(Seconds(60));
    }

    private void LoseStorage(ulong seed, PoolOptions? options = null)
    {
        Settle(seed, options);
        victim.Path.IsFailing = true;
        world.RunFor(Seconds(105));
    }

    private void Reboot()
    {
        victim.Reset();
        victim.Path.IsFailing = false;
        victim.RestartAfter(TimeSpan.Zero);
        world.RunUntil(_ => victim.Node?.SpmRole is not null, Seconds(60), "the next boot's join");
    }
}
