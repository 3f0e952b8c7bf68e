using OvirtSpm.Simulation.Campaigns;
using OvirtSpm.Simulation.Pool;
using OvirtSpm.Storage.Block.Domain;

namespace OvirtSpm.Simulation;

/// <summary>Fresh seeds find new faults; a seed that found one stays here with a sentence saying what it shows.</summary>
/// <remarks>Outside the soak, the seeds are the same every time. SPM_SEED and SPM_SEEDS choose those of the first test.</remarks>
public class SeedTests(ITestOutputHelper output)
{
    [Fact]
    public void Whole_nodes_keep_every_promise_under_random_faults() => RunSeeds(Number("SPM_SEED", 1), (int)Number("SPM_SEEDS", 4));

    [Fact]
    [Trait("sweep", "sim")]
    public void Quick_takeover_and_fencing_keep_every_promise_under_false_suspicions() =>
        RunSeeds(1, Sweep.Count(sample: 2, whole: 16), quick: true);

    [Fact]
    [Trait("suite", "sim")]
    public void Whole_nodes_keep_every_promise_with_short_timeouts() => RunSeeds(5, 64);

    /// <summary>A quarter of these seeds have no watchdog. With quick takeover, only eight seeds in a row have the default T.</summary>
    [Theory]
    [InlineData(544ul, 136, false)]
    [InlineData(512ul, 8, true)]
    [InlineData(544ul, 8, true)]
    [InlineData(576ul, 8, true)]
    [InlineData(608ul, 8, true)]
    [Trait("suite", "sim")]
    public void Whole_nodes_keep_every_promise_with_the_default_timeouts(ulong first, int count, bool quick)
    {
        var defaults = new DomainOptions(Guid.Empty);
        var timeouts = Enumerable.Range(0, count).Select(index => new PoolRun(first + (ulong)index, quick: quick).World.Options)
            .Select(options => (options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds));
        Assert.Equal(count * 3 / 4, timeouts.Count(pair => pair == (defaults.IoTimeoutSeconds, defaults.WatchdogTimeoutSeconds)));

        RunSeeds(first, count, quick);
    }

    [Theory(Explicit = true)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [Trait("suite", "sim")]
    public void New_seeds_keep_every_promise(bool quick, bool cuts)
    {
        using var limit = new CancellationTokenSource(Soak.Duration);
        Assert.NotEqual(0, Search((ulong)Soak.NewSeed(), int.MaxValue, quick, cuts, limit.Token));
    }

    /// What each of them found is in its line. The test named above it shows that bug without randomness.
    [Theory]
    // `PoolStuckTests.A_header_that_cannot_be_read_while_the_lease_is_confirmed_ends_the_term_and_not_the_node`
    [InlineData(48ul, "a header that could not be read ended a commit while the lease was still being confirmed, and the node with it")]
    // `HangingVoteTests.A_vote_is_not_written_again_while_its_last_write_can_still_land`
    [InlineData(96ul, "a vote was written again while the first write of it, given up under an older deadline, was still on its way")]
    // `PoolStuckTests.A_node_that_is_killed_in_the_middle_of_an_activation_does_not_serve_beside_another_host_afterwards`
    [InlineData(352ul, "a node killed in the middle of an activation served the volume when it came back, beside the host whose map could not be read")]
    // `ActivationMapsTests.An_entry_whose_last_write_failed_is_cleared_later_and_what_is_held_stays`
    [InlineData(2347ul, "an entry of the activation map whose clearing failed stayed for as long as its node ran, and with it the leftover of a creation")]
    // `PoolStuckTests.What_a_former_life_left_active_is_not_deactivated_before_its_writes_have_returned`
    [InlineData(724ul, "a node deactivated what its former life had left active while writes of that life were in the kernel")]
    // `PoolStuckTests.A_node_that_is_stopped_while_it_waits_for_its_former_life_ends_in_order`
    [InlineData(828ul, "a node that was stopped while it waited for the writes of its former life threw")]
    // `JournalRingTests.Takeovers_that_hang_one_after_the_other_do_not_meet`
    [InlineData(300032ul, "two takeovers that had read the same journal, the first one hanging, began their logs in the same segment")]
    // `UnsettledMetadataTests.Adopting_in_the_middle_of_serving_again_clears_nothing_that_is_served_afterwards`
    [InlineData(309672ul, "a node that served its volumes again went on with it while its host id was adopted anew, and served one whose entry that had cleared")]
    // `UnsettledMetadataTests.A_restarted_node_serves_its_volumes_once_the_metadata_are_settled`
    [InlineData(304676ul, "a node that was restarted during a takeover served a volume by a text that one late header named and nobody had committed")]
    // `VolumeActivatorTests.A_volume_that_grew_until_its_former_host_ended_is_served_with_all_that_it_has`
    [InlineData(4577ul, "a volume that grew while another host activated it was served there without what it had grown by, and its guest read zeros")]
    // `ActivationMapsTests.What_a_former_life_left_is_cleared_later_when_it_cannot_be_at_the_start`
    [InlineData(3004465ul, "a map that could not be cleared when its host came back was never looked at again, and a creation stayed open with it")]
    // `VolumeActivatorTests.A_deactivation_that_the_storage_cut_short_is_ended_by_the_node`
    [InlineData(1001109ul, "a deactivation whose last write arrived and failed held a slot for a volume that was deleted meanwhile, and no volume was created any more")]
    [Trait("suite", "sim")]
    public void A_seed_that_once_found_a_bug_still_holds(ulong seed, string what)
    {
        output.WriteLine(what);
        new PoolRun(seed).Run();
    }

    [Fact]
    public void The_same_seed_gives_the_same_trace_twice()
    {
        var first = Trace(7);
        Assert.Equal(first, Trace(7));
        Assert.NotEqual(first, Trace(8));

        static string Trace(ulong seed)
        {
            var run = new PoolRun(seed);
            run.Run();
            return run.World.TraceHash;
        }
    }

    [Fact]
    [Trait("sweep", "sim")]
    public void Three_hosts_under_random_faults_never_lead_at_once()
    {
        var grants = 0;
        var seeds = Sweep.Count(sample: 20, whole: 200);
        for (var seed = 1000ul; seed < 1000 + (ulong)seeds; seed++)
        {
            var world = new World(3, seed, releaseOneIn: seed % 3 == 0 ? 20 : int.MaxValue);
            FaultPlan.Of(world).Run(TimeSpan.FromSeconds(100));
            grants += world.Grants;
        }

        output.WriteLine($"{grants} epochs written");
        Assert.True(grants > seeds);
    }

    /// Without a watchdog a write that hangs in the kernel may land late; that only one host acknowledges must hold all the same.
    [Fact]
    [Trait("sweep", "sim")]
    public void Without_a_watchdog_still_only_one_host_may_write_at_any_moment()
    {
        var late = 0;
        var seeds = Sweep.Count(sample: 10, whole: 100);
        for (var seed = 1000ul; seed < 1000 + (ulong)seeds; seed++)
        {
            var world = new World(2, seed, new(TimeSpan.FromSeconds(1), TimeSpan.Zero), releaseOneIn: 40);
            FaultPlan.Of(world).Run(TimeSpan.FromSeconds(100));
            late += world.LateWrites;
        }

        output.WriteLine($"{late} late writes in {seeds} seeds");
        Assert.True(late > 0, "No write landed late, so these seeds do not test the case.");
    }

    private void RunSeeds(ulong first, int count, bool quick = false) => Assert.Equal(count, Search(first, count, quick, cuts: false));

    /// <returns>The number of seeds that ran.</returns>
    private int Search(ulong first, int count, bool quick, bool cuts, CancellationToken stop = default)
    {
        var campaign = new Campaign(first, count, cuts: cuts, quick: quick);
        campaign.Run(threads: 2, stop);
        output.WriteLine($"{campaign.Done} seeds: {string.Join(", ", campaign.SeedsWith.Select(with => $"{with.Key} {with.Value}"))}");
        var options = (quick ? " --quick" : "") + (cuts ? " --cuts" : "");
        Assert.True(
            campaign.Failure is null,
            $"./spm simulate --seed {campaign.Failure?.Seed} --seeds 1{options} --trace: {campaign.Failure?.Verdict}");
        return campaign.Done;
    }

    private static ulong Number(string variable, ulong otherwise) =>
        ulong.TryParse(Environment.GetEnvironmentVariable(variable), out var number) ? number : otherwise;
}
