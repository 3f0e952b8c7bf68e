using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class VersionProblemTests
{
    readonly TestPool pool = new(new ManualClock());

    [Theory]
    [InlineData("1.3.0+d099d389", 1, Severity.Critical)]
    [InlineData("nightly", 1, Severity.Critical)]
    [InlineData("1.4.0+803280df", 1, Severity.Critical)]
    [InlineData("1.4.0+803280df", 2, Severity.Critical)]
    [InlineData("1.5.0+0e951ce3", 1, Severity.Note)]
    [InlineData("1.5.0+0e951ce3", 2, Severity.Note)]
    public async Task R41_a_running_node_that_is_too_old_for_the_pool_is_critical(string build, int version, string severity)
    {
        (pool[2].Build, pool.PoolVersion) = (build, version);

        var problem = Assert.Single((await pool.JudgeAsync()).Problems);

        Assert.Equal((ProblemCode.Versions, severity), (problem.Code, problem.Severity));
        Assert.Contains("'h2'", problem.Text);
    }

    [Theory]
    [InlineData("free", "1.4.0")]
    [InlineData("dead", "1.2.0")]
    public async Task R41_a_stopped_member_that_holds_the_version_back_is_named(string state, string build)
    {
        pool.Hosts.Add(new(4) { State = state, Build = build });

        var problem = Assert.Single((await pool.JudgeAsync()).Problems, one => one.Code == ProblemCode.Versions);

        Assert.Equal((Severity.Note, "h4"), (problem.Severity, Assert.Single(problem.Hosts)));
        Assert.Contains($"'h4' last ran {build}", problem.Text);
        Assert.Contains("'spm host forget h4'", problem.Text);
    }
}
