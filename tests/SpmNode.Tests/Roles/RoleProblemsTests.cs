using OvirtSpm.Node.Roles;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Roles;

public sealed class RoleProblemsTests
{
    readonly ManualClock clock = new();
    readonly ListLogger log = new();

    /// "not campaigning" stood in the status of a host for 17 minutes while it was the SPM.
    [Fact]
    public void A_problem_is_shown_until_it_is_over_and_logged_when_it_begins()
    {
        var problems = new RoleProblems(clock, log);
        problems.Set(RoleProblem.Campaign, "a stranger");
        problems.Set(RoleProblem.Campaign, "a stranger");
        clock.Pass(TimeSpan.FromHours(1));
        Assert.Equal(["a stranger"], problems.Current.Select(one => one.Text));
        problems.Set(RoleProblem.Campaign, null);
        Assert.Empty(problems.Current);
        problems.Set(RoleProblem.Campaign, "a stranger");
        Assert.Equal(["a stranger", "a stranger"], log);
        problems.Clear();
        Assert.Empty(problems.Current);
    }

    [Fact]
    public void What_just_failed_once_is_not_shown_for_ever()
    {
        var problems = new RoleProblems(clock, log);
        problems.Note(RoleProblem.HandOver, "no other host is ready");
        problems.Set(RoleProblem.Records, "unreadable");
        Assert.Equal(["unreadable", "no other host is ready"], problems.Current.Select(one => one.Text));
        clock.Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(["unreadable"], problems.Current.Select(one => one.Text));
    }
}
