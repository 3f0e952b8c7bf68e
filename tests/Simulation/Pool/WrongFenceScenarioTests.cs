namespace OvirtSpm.Simulation.Pool;

/// <summary>R40 with the default timeouts, and with both modes of takeover.</summary>
public class WrongFenceScenarioTests
{
    public static TheoryData<bool> IsQuick => [false, true];

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_fenced_boot_that_still_holds_its_host_id_stops_within_a_second(bool isQuick) =>
        Run(WrongFence.ReturnsBeforeExpiry, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_tag_that_lands_after_the_return_stops_the_boot_within_a_second(bool isQuick) => Run(WrongFence.TagLandsLate, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_fenced_boot_whose_clocks_were_stopped_stops_and_is_told(bool isQuick) => Run(WrongFence.ClocksWereStopped, isQuick);

    [Theory]
    [MemberData(nameof(IsQuick))]
    public void A_fenced_boot_that_has_lost_its_host_id_stops_within_a_second(bool isQuick) => Run(WrongFence.ReturnsAfterExpiry, isQuick);

    private static void Run(WrongFence fault, bool isQuick) =>
        new WrongFenceScenario(new PoolWorld(isQuick ? FailoverScenario.Quick : FailoverScenario.Proven, seed: 1), fault).Run();
}
