using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests;

public sealed class FailoverWaitTests : IWaitProgress
{
    const string Id = "0.eeeeeeee000000000000000000000001.1";

    readonly ManualClock clock = new();
    readonly List<string?> attempts = [];
    readonly List<string> notices = [];

    [Fact]
    public async Task The_request_id_changes_only_after_a_rollback_and_always_in_the_same_way()
    {
        var rollback = Refusal.Conflict("rolled back").Because(FailoverReasons.RolledBack);
        await RunAsync("quick", true, Refusal.Unknown("deposed"), rollback);
        await RunAsync("quick", true, rollback);
        Assert.NotEqual(Id, attempts[2]);
        Assert.Equal([Id, Id, attempts[2], Id, attempts[2]], attempts);
    }

    [Theory]
    [InlineData("proven", true, RefusalCode.NotLeader, null, 1)]
    [InlineData("quick", true, RefusalCode.Unavailable, null, 1)]
    [InlineData("quick", false, RefusalCode.OutcomeUnknown, null, 1)]
    [InlineData("quick", false, RefusalCode.Unavailable, FailoverReasons.SpmLost, 1)]
    [InlineData("quick", true, RefusalCode.NotLeader, null, 9)]
    public async Task Other_failures_and_unsafe_repetitions_reach_the_user(
        string mode, bool isIdempotent, RefusalCode code, string? reason, int expected)
    {
        var refusal = new Refusal(code, "failed").Because(reason);
        Assert.Same(refusal, await Assert.ThrowsAsync<Refusal>(() => RunAsync(mode, isIdempotent, [.. Enumerable.Repeat(refusal, 20)])));
        Assert.Equal(expected, attempts.Count);
    }

    [Fact]
    public async Task A_pool_that_stays_without_an_SPM_ends_the_wait_after_one_notice()
    {
        var none = Refusal.Unavailable("no SPM").Because(FailoverReasons.NoSpm);
        await Assert.ThrowsAsync<Refusal>(() => RunAsync("quick", true, [.. Enumerable.Repeat(none, 1000)]));
        Assert.Matches(@"^waiting up to \d+ s", Assert.Single(notices));
    }

    void IWaitProgress.ReportWait(string why) => notices.Add(why);

    void IProgress<double>.Report(double value)
    {
    }

    async Task RunAsync(string mode, bool isIdempotent, params Refusal[] failures)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await SpaceSetting.SetAsync(term.Term, new SpaceRequest(Takeover: mode));
        var left = new Queue<Refusal>(failures);
        var wait = new FailoverWait([new LunReader(term.Lun)], this, CancellationToken.None) { Clock = clock, IsIdempotent = isIdempotent };
        var running = wait.RunAsync(Id, id =>
        {
            attempts.Add(id);
            return left.TryDequeue(out var failure) ? throw failure : Task.FromResult(true);
        });
        while (await Task.WhenAny(running, Task.Delay(5)) != running)
        {
            // The clock stands still while the pool is read, so that a slow machine does not use up the wait.
            clock.Pass(clock.Timers > 0 ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
        }
        await running;
    }
}
