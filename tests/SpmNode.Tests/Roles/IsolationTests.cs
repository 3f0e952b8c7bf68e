using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// R32, without a pool: what an SPM makes of a network that fails.
public sealed class IsolationTests
{
    static readonly NetworkView whole = new(Others: 4, Reached: 4, MostReachedElsewhere: 4);
    static readonly NetworkView alone = new(Others: 4, Reached: 0, MostReachedElsewhere: 3);

    readonly Isolation isolation = new();
    TimeSpan now = TimeSpan.FromDays(30);

    [Fact]
    public void An_SPM_that_is_cut_off_gives_the_role_away_after_a_few_seconds_and_says_what_to_check()
    {
        isolation.BeginTerm(now, 7);
        Look(whole, 100);
        Look(alone, 3);
        Assert.Null(isolation.WhyStepDown(now));
        Look(alone, 1);
        Assert.Equal("this host reaches 0 of 4 other hosts over the network, and another host reaches 3", isolation.WhyStepDown(now));
        Assert.Contains("Check this host's network cable, switch port, address and firewall", isolation.Problem, StringComparison.Ordinal);
        Look(whole, 1);
        Assert.Null(isolation.WhyStepDown(now));
        Assert.Null(isolation.Problem);
    }

    [Theory]
    [InlineData(4, 0, 0)] // a whole switch is down: nobody reaches anybody
    [InlineData(4, 1, 1)] // two and two and one
    [InlineData(4, 2, 4)] // half of them are reached
    [InlineData(3, 2, 3)]
    [InlineData(1, 0, 9)] // of two hosts neither knows whose network it is
    [InlineData(0, 0, 0)]
    public void An_SPM_keeps_the_role_where_nobody_does_better_or_half_are_reached(int others, int reached, int elsewhere)
    {
        Look(new NetworkView(others, reached, elsewhere), 600);
        Assert.Null(isolation.WhyStepDown(now));
        Assert.False(isolation.IsCutOff);
        Look(null, 600);
        Assert.Null(isolation.WhyStepDown(now));
    }

    [Fact]
    public void A_network_that_comes_and_goes_moves_nothing()
    {
        for (var time = 0; time < 100; time++)
        {
            Look(alone, 3);
            Assert.Null(isolation.WhyStepDown(now));
            Look(whole, 1);
        }
    }

    [Fact]
    public void A_role_that_was_taken_back_at_once_is_given_up_at_the_next_isolation()
    {
        Look(alone, 10);
        isolation.GiveAway(now, 7);
        Look(whole, 1);
        isolation.BeginTerm(now, 8);
        Look(alone, 10);
        Assert.NotNull(isolation.WhyStepDown(now));
    }

    [Fact]
    public void A_role_that_nobody_else_took_stays_for_a_while_also_when_the_network_flickers()
    {
        Look(alone, 10);
        isolation.GiveAway(now, 7);
        Assert.True(isolation.IsUntaken(7));
        Look(alone, 9);
        Look(whole, 1);
        isolation.BeginTerm(now, 8);
        Assert.False(isolation.IsUntaken(8));
        Look(alone, 290);
        Assert.Null(isolation.WhyStepDown(now));
        Look(alone, 15);
        Assert.NotNull(isolation.WhyStepDown(now));
    }

    [Fact]
    public void A_host_that_leads_although_it_is_cut_off_is_an_SPM_like_any_other_once_its_network_was_well_for_a_minute()
    {
        Look(alone, 10);
        isolation.BeginTerm(now, 9);
        Look(whole, 61);
        Look(alone, 6);
        Assert.NotNull(isolation.WhyStepDown(now));
    }

    [Fact]
    public void A_host_is_well_again_a_minute_after_its_network()
    {
        Look(whole, 1);
        Assert.True(isolation.IsStable(now));
        Look(alone, 1);
        Assert.True(isolation.IsCutOff);
        Look(whole, 59);
        Assert.False(isolation.IsStable(now));
        Look(whole, 2);
        Assert.True(isolation.IsStable(now));
    }

    [Fact]
    public void An_SPM_steps_down_only_after_a_probe_of_this_isolation_has_failed()
    {
        Look(alone, 1);
        Look(whole, 1);
        var stale = alone with { ProbedAt = now };
        isolation.Update(now += TimeSpan.FromSeconds(1), stale);
        isolation.Update(now += TimeSpan.FromMinutes(1), stale);
        Assert.Null(isolation.WhyStepDown(now));
        Look(alone, 1);
        Assert.NotNull(isolation.WhyStepDown(now));
    }

    void Look(NetworkView? sight, int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            now += TimeSpan.FromSeconds(1);
            isolation.Update(now, sight is null ? null : sight with { ProbedAt = now });
        }
    }
}
