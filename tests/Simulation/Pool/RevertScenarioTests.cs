namespace OvirtSpm.Simulation.Pool;

/// <summary>R57 with the default timeouts, and with both modes of takeover.</summary>
public class RevertScenarioTests
{
    public static TheoryData<bool> IsQuick => [false, true];

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void An_idle_SPM_and_its_followers_stop_after_a_revert(bool isQuick) => Run(RevertFault.RevertWhileIdle, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_commit_after_a_revert_is_refused(bool isQuick) => Run(RevertFault.RevertBeforeCommit, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_journal_block_that_follows_a_revert_does_not_hide_it(bool isQuick) => Run(RevertFault.RevertDuringCommit, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void No_follower_takes_over_a_reverted_LUN(bool isQuick) => Run(RevertFault.RevertWithoutSpm, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void Two_late_headers_are_repaired_and_stop_nothing(bool isQuick) => Run(RevertFault.LateHeaders, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_renewal_that_lands_late_stops_nothing(bool isQuick) => Run(RevertFault.LateRenewal, isQuick);

    private static void Run(RevertFault fault, bool isQuick) =>
        new RevertScenario(new PoolWorld(isQuick ? FailoverScenario.Quick : FailoverScenario.Proven, seed: 1), fault).Run();
}
