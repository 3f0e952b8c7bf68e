using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class VerdictTests
{
    static readonly DefinitionReply Record = new("shop", Guid.NewGuid(), "v", DefinitionReply.Running, "h2", "1", [TestPool.Db])
    {
        Wanted = DefinitionReply.Running, Restart = true,
    };

    readonly TestPool pool = new(new ManualClock());

    [Theory]
    [InlineData("live", true, false, "live", "make-spm maintenance evacuate")]
    [InlineData("live", false, false, "unreachable", "make-spm! maintenance!")]
    [InlineData("live", false, true, "fenced", "")]
    [InlineData("fail", false, false, "lost", "")]
    [InlineData("dead", false, false, "dead", "confirm-dead")]
    [InlineData("free", false, false, "stopped", "")]
    public async Task A_host_has_one_state_and_the_actions_for_it(string lease, bool answers, bool isFenced, string state, string actions)
    {
        (pool[2].State, pool[2].Answers, pool[2].IsFenced, pool[2].Since) = (lease, answers, isFenced, 1);
        var seen = await ReadAsync();

        var verdict = HostVerdict.Of(seen, seen.Hosts[1]);

        Assert.Equal((state, actions), (verdict.State, ActionsOf(verdict)));
    }

    [Theory]
    [InlineData(true, "spm host fence h2")]
    [InlineData(false, "spm host confirm-dead h2")]
    public async Task The_advice_for_a_lost_host_names_the_fence_first(bool canFence, string command)
    {
        (pool[2].State, pool.CanFence) = ("dead", canFence);

        var problem = Assert.Single((await pool.JudgeAsync()).Problems);

        Assert.Equal(command, problem.Command);
        Assert.Matches("spm host fence h2.*spm host confirm-dead h2", problem.Text);
    }

    [Theory]
    [InlineData("h2", GuestStates.Panicked, GuestStates.Panicked)]
    [InlineData("h2", GuestStates.Unknown, GuestStates.Running)]
    [InlineData("h1", GuestStates.Paused, GuestStates.Running)]
    public void Another_domain_may_be_the_only_one_that_sees_a_guest_halt(string host, string seen, string state)
    {
        var own = Record with { Verdict = new(GuestStates.Running, Severity.Ok) };
        var far = Record with { Host = host, Unregistered = true, Verdict = new(seen, Severity.Critical) };

        Assert.Equal(state, GuestVerdict.AcrossDomains(own, [own, far]).Verdict!.State);
    }

    [Fact]
    public async Task A_guest_is_not_called_running_while_its_host_does_not_answer()
    {
        pool[2].Answers = false;

        var verdict = await JudgeAsync(Record);

        Assert.Equal((GuestStates.Unknown, "stop snapshot! clone! mark migrate! delete! revert! delete-snapshot"),
            (verdict.State, ActionsOf(verdict)));
    }

    [Fact]
    public async Task A_guest_whose_disks_a_lost_host_holds_can_start_only_after_the_fence()
    {
        var down = Record with { State = DefinitionReply.Interrupted, Standing = GuestStates.Unknown };
        pool[2].State = "fail";
        Assert.StartsWith("start! stop ", ActionsOf(await JudgeAsync(down)));

        pool[2].IsFenced = true;
        Assert.StartsWith("start stop ", ActionsOf(await JudgeAsync(down)));
    }

    [Fact]
    public async Task A_guest_of_a_lost_host_is_critical_before_any_SPM_has_reported_it()
    {
        pool[2].Answers = false;
        var down = Record with { State = DefinitionReply.Interrupted, Standing = GuestStates.Unknown };

        var problem = ProblemList.Of(await ReadAsync() with { Records = [down] }).Problems[0];

        Assert.Equal((Severity.Critical, "guest 'shop' may be down"), (problem.Severity, problem.Title));
    }

    [Fact]
    public async Task A_blocked_guest_can_only_be_reverted_or_deleted()
    {
        var blocked = Record with { State = DefinitionReply.Moving, Standing = GuestStates.Blocked, Wanted = DefinitionReply.Stopped };

        var verdict = await JudgeAsync(blocked);

        Assert.Equal((GuestStates.Blocked, "start! snapshot! clone! mark! migrate! delete revert delete-snapshot!"),
            (verdict.State, ActionsOf(verdict)));
    }

    /// <summary>An exclamation mark follows each action that cannot work now.</summary>
    static string ActionsOf(VerdictReply verdict) =>
        string.Join(' ', verdict.Actions.Select(action => action.WhyNot is null ? action.Name : $"{action.Name}!"));

    Task<PoolState> ReadAsync() => new HealthSurvey(pool.SeenFrom(1), new ManualClock()).ReadAsync();

    async Task<VerdictReply> JudgeAsync(DefinitionReply guest) =>
        GuestVerdict.AllOf(await ReadAsync() with { Records = [guest] })[0].Verdict!;
}
