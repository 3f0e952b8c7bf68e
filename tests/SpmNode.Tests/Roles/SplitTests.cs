using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// <summary>R32 at every size.</summary>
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
    [InlineData(239)]
    public void R32_an_SPM_that_accepts_no_connections_steps_down(int hosts)
    {
        var model = new SplitModel(hosts, seed: 1);
        model.Connect((_, to) => to != 0);
        model.Run(seconds: 20);
        Assert.NotNull(model.SteppedDownAfter);
    }

    [Fact]
    public void R32_an_SPM_steps_down_although_all_surveyors_are_on_its_side()
    {
        var model = new SplitModel(100, seed: 1, preferred: 20);
        model.Split(host => host < 20 ? 0 : 1);
        model.Run(seconds: 30);
        Assert.NotNull(model.SteppedDownAfter);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void An_idle_pool_writes_no_report_and_makes_about_one_probe_for_each_host_in_three_seconds(int hosts)
    {
        var model = new SplitModel(hosts, seed: 1);
        var (probes, reports) = (model.Probes, model.Reports);
        model.Run(seconds: 30);

        Assert.InRange((model.Probes - probes) / 30, 1, (hosts / 3) + Candidate.Leading + 4);
        Assert.Equal((reports, 1), (model.Reports, model.Readers));
        Assert.Empty(model.Accusations);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void The_probes_reports_and_readers_of_a_split_and_its_repair_grow_only_with_the_hosts(int hosts)
    {
        var (model, surveyors) = (new SplitModel(hosts, seed: 1), Candidate.Leading + 1);
        var before = model.Probes;
        model.Split(host => host < hosts - (hosts / 3) ? 0 : 1);
        model.Run(seconds: 16);
        Assert.InRange(model.FailedPairs, 2 * (hosts / 3), surveyors * hosts);
        Assert.InRange(model.Probes - before, 1, (2 * surveyors * hosts) + (16 * 5 * surveyors));

        var (probes, reports) = (model.Probes, model.Reports);
        model.Run(seconds: 6);
        Assert.InRange((model.Probes - probes) / 6, 1, hosts + (5 * surveyors));
        Assert.InRange(model.Reports - reports, 1, 2 * surveyors);
        Assert.InRange(model.Readers, 2, surveyors);

        model.Split(_ => 0);
        model.Run(seconds: 5);
        Assert.Equal((0, 1), (model.FailedPairs, model.Readers));
    }

    static IEnumerable<int> SeedsFor(int hosts) => Enumerable.Range(1, Math.Max(1, 240 / hosts));
}
