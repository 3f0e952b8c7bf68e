namespace OvirtSpm.SpmNode.Tests.Roles;

/// <summary>R32 at every size, with Akka's sample of nine hosts.</summary>
public sealed class SplitTests
{
    /// <summary>The other hosts poll the released lease within 2 s more.</summary>
    static readonly TimeSpan Bound = TimeSpan.FromSeconds(13);

    public static TheoryData<int> Sizes => [3, 21, 60, 239];

    [Theory]
    [MemberData(nameof(Sizes))]
    public void R32_an_SPM_on_the_smaller_side_steps_down_in_time_and_only_hosts_of_the_other_side_are_accused(int hosts)
    {
        foreach (var seed in SeedsFor(hosts))
        {
            // The first seed has the closest split.
            var (model, smaller) = (new SplitModel(hosts, seed), seed == 1 ? (hosts - 1) / 2 : new Random(seed).Next(1, (hosts + 1) / 2));
            model.Split(host => host < smaller ? 0 : 1);
            model.Run(seconds: 15);

            Assert.True(model.SteppedDownAfter <= Bound, $"seed {seed}, {smaller} hosts with the SPM: {model.SteppedDownAfter}");
            Assert.DoesNotContain(model.Accusations, pair => pair.Host < smaller == pair.Other < smaller);
        }
    }

    [Theory]
    [InlineData(4, 2)]
    [InlineData(22, 11)]
    [InlineData(60, 30)]
    [InlineData(238, 119)]
    [InlineData(21, 11)]
    [InlineData(239, 120)]
    public void R32_an_SPM_with_at_least_half_of_the_hosts_keeps_its_role_through_a_split_and_its_repair(int hosts, int withSpm)
    {
        foreach (var seed in SeedsFor(hosts))
        {
            var model = new SplitModel(hosts, seed);
            model.Split(host => host < withSpm ? 0 : 1);
            model.Run(seconds: 14);
            model.Split(_ => 0);
            model.Run(seconds: 6);

            Assert.True(model.SteppedDownAfter is null, $"seed {seed}");
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(21)]
    [InlineData(60)]
    public void R32_an_SPM_that_accepts_no_connections_steps_down(int hosts)
    {
        var model = new SplitModel(hosts, seed: 1);
        model.Connect((_, to) => to != 0);
        model.Run(seconds: 20);
        Assert.NotNull(model.SteppedDownAfter);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void An_idle_pool_makes_no_probe_and_false_gossip_accuses_no_host(int hosts)
    {
        var model = new SplitModel(hosts, seed: 1);
        model.Run(seconds: 3);
        Assert.Equal(0, model.Probes);

        model.AccuseAll();
        model.Run(seconds: 4);

        Assert.Empty(model.Accusations);
        Assert.InRange(model.Probes, 0, 4 * 5 * hosts);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void The_requests_of_a_lasting_split_grow_only_with_the_hosts_and_its_repair_takes_one_round_of_probes(int hosts)
    {
        var (model, apart) = (new SplitModel(hosts, seed: 1), hosts / 3);
        var pairs = 2 * apart * (hosts - apart);
        model.Split(host => host < hosts - apart ? 0 : 1);
        model.Run(seconds: 16);
        Assert.Equal(pairs, model.FailedPairs);

        var before = model.Probes;
        model.Run(seconds: 4);
        Assert.InRange((model.Probes - before) / 4, 1, 5 * hosts);
        Assert.Equal(1 + apart, model.Readers);

        before = model.Probes;
        model.Split(_ => 0);
        model.Run(seconds: 4);
        Assert.Equal((0, 1), (model.FailedPairs, model.Readers));
        Assert.InRange(model.Probes - before, pairs, pairs + 4 * 5 * hosts);
    }

    static IEnumerable<int> SeedsFor(int hosts) => Enumerable.Range(1, Math.Max(1, 240 / hosts));
}
