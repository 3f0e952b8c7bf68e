using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

/// <summary>Health in a pool of the largest size.</summary>
public sealed class CrowdTests
{
    readonly ManualClock clock = new();
    readonly TestPool pool;

    public CrowdTests() => pool = new TestPool(clock, hostCount: 239);

    [Fact]
    public async Task Only_a_few_hosts_ask_any_other_while_the_SPM_is_late_and_no_host_answers()
    {
        pool.LeaderSilentSeconds = 60;
        pool.Hosts.ForEach(host => host.Answers = false);
        foreach (var host in pool.Hosts)
        {
            await new HealthWatch(pool.SeenFrom(host.Id), _ => { }, _ => Task.FromResult<IReadOnlyList<string>>([]), clock).StepAsync();
        }
        // The SPM and three deputies survey the pool, with six requests for each host.
        Assert.InRange(pool.Calls, 1, 4 * 6 * 239);
    }

    [Fact]
    public async Task A_survey_asks_sixteen_hosts_at_a_time_and_silent_ones_give_up_their_places()
    {
        var (asked, answer) = (0, new TaskCompletionSource());
        var surveying = ManyHosts.ForEachAsync(pool.SeenFrom(1).KnownHosts(), _ =>
        {
            Interlocked.Increment(ref asked);
            return answer.Task;
        }, clock);
        Assert.Equal(ManyHosts.AtOnce, asked);

        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => Volatile.Read(ref asked) >= 2 * ManyHosts.AtOnce);
        answer.SetResult();
        await surveying;
        Assert.Equal(239, asked);
    }

    [Fact]
    public async Task What_many_hosts_have_in_common_is_one_problem_and_a_different_one_keeps_its_own()
    {
        foreach (var host in pool.Hosts.Skip(100))
        {
            host.State = "dead";
        }
        foreach (var host in pool.Hosts.Skip(50).Take(50))
        {
            host.Answers = false;
        }
        foreach (var host in pool.Hosts.Take(40))
        {
            host.Warnings.Add(new(WarningReply.Care, $"1 of 2 paths to 'mpath{host.Id}' failed") { Code = ProblemCode.PathFailed });
            host.Warnings.Add(new(WarningReply.Care, $"the directory '{host.Name}' is full"));
        }
        pool[7].Warnings.Add(new(WarningReply.Care, "messages do not reach the SPM"));

        var problems = (await pool.JudgeAsync()).Problems;

        Assert.Equal(
            ["host-lost 139", "node 1", "node 40", "path-failed 40", "unchecked 50"],
            problems.Select(problem => $"{problem.Code} {problem.Hosts.Count}").Order(StringComparer.Ordinal));
        Assert.All(problems, problem => Assert.InRange(problem.Text.Length, 1, 400));
    }
}
