using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// What hosts say on the LUN about whom they reach.
public sealed class NetworkReportsTests
{
    readonly NetworkReports reports = new();

    [Fact]
    public void A_host_says_at_once_that_it_reaches_fewer_and_again_and_again_while_somebody_is_missed()
    {
        Assert.True(reports.IsDue(Seconds(0), 0, isWhole: true));
        reports.Published(Seconds(0), 4);
        Assert.False(reports.IsDue(Seconds(600), 4, isWhole: true));
        Assert.True(reports.IsDue(Seconds(600), 3, isWhole: false));
        reports.Published(Seconds(600), 3);
        Assert.False(reports.IsDue(Seconds(602), 3, isWhole: false));
        Assert.False(reports.IsDue(Seconds(602), 4, isWhole: true));
        Assert.True(reports.IsDue(Seconds(603), 3, isWhole: false));
        Assert.True(reports.IsDue(Seconds(610), 4, isWhole: true));
    }

    /// Two hosts lost their power. What they said before is on the LUN for ever, and for a while they seem to live there.
    [Fact]
    public void What_a_host_said_before_it_died_is_nobody_who_does_better()
    {
        reports.Read(Seconds(0), 2, sequence: 5, reaches: 3);
        Assert.Equal(0, Elsewhere(Seconds(1)));
        reports.Read(Seconds(10), 2, sequence: 6, reaches: 3);
        // Written since the look before: perhaps right after it.
        Assert.Equal(0, Elsewhere(Seconds(10)));
        reports.Read(Seconds(11), 2, sequence: 7, reaches: 2);
        Assert.Equal(2, Elsewhere(Seconds(11)));
        reports.Read(Seconds(16), 2, sequence: 7, reaches: 2);
        Assert.Equal(2, Elsewhere(Seconds(16)));
        Assert.Equal(0, Elsewhere(Seconds(17)));
    }

    [Fact]
    public void A_host_in_maintenance_is_reached_and_is_nobody_who_does_better()
    {
        var just = TimeSpan.FromSeconds(1);
        Assert.Equal(
            new NetworkView(3, 2, 1),
            NetworkView.Of([new(true, MayLead: false, 3, just), new(true, true, 1, just), new(false, true, 2, NetworkView.MaxReportAge)]));
        Assert.Equal(new NetworkView(0, 0, 0), NetworkView.Of([]));
    }

    int Elsewhere(TimeSpan now) => NetworkView.Of([reports.Of(now, 2, isReached: false, mayLead: true)]).MostReachedElsewhere;

    static TimeSpan Seconds(int seconds) => TimeSpan.FromSeconds(seconds);
}
