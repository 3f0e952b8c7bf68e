using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class BriefSurveyTests
{
    static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    readonly ManualClock clock = new();

    /// <summary>Host 1 is the SPM. A second without an answer is no evidence that it has failed.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task The_problems_of_the_other_hosts_are_kept_while_one_hangs(int hung)
    {
        var pool = new TestPool(clock, hostCount: 4);
        pool[hung].Hangs = true;
        pool[2].Warnings.Add(new(WarningReply.Care, "a path has failed") { Code = ProblemCode.PathFailed });
        pool[3].ClockAhead = TimeSpan.FromMinutes(1);
        // The host that hangs may have a newer backup.
        pool[2].Backups.Add(TestPool.BackupOfDb(pool.Now.AddHours(-37)));

        var reading = new HealthSurvey(pool.SeenFrom(2), clock).ReadAsync(Limit);
        clock.Pass(Limit);
        var health = ProblemList.Of(await reading);

        Assert.Equal(Severity.Warning, health.Verdict);
        Assert.Equal([ProblemCode.PathFailed, ProblemCode.Clock, ProblemCode.Unchecked], health.Problems.Select(problem => problem.Code));
    }

    [Fact]
    public async Task A_pool_that_answers_in_time_is_judged_as_a_whole()
    {
        var state = await new HealthSurvey(new TestPool(clock).SeenFrom(2), clock).ReadAsync(Limit);

        Assert.Empty(ProblemList.Of(state).Problems);
    }
}
