using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>Whom the SPM downs, so that a mesh can heal.</summary>
public sealed class HealingTests
{
    static readonly HostGeneration CutOff = new(3, 1), Slow = new(4, 1);

    readonly Downing downing = new();

    [Fact]
    public void The_SPM_downs_a_host_that_stays_cut_off_and_a_slow_one_only_if_it_blocks_a_removal()
    {
        Assert.Empty(Down(seconds: 0, awaitsRemoval: true));
        Assert.Empty(Down(seconds: 14, awaitsRemoval: true));
        Assert.Equal([CutOff], Down(seconds: 15, awaitsRemoval: true));
        Assert.Equal([CutOff, Slow], Down(seconds: 30, awaitsRemoval: true));
        Assert.Equal([CutOff], Down(seconds: 600, awaitsRemoval: false));
    }

    /// A host behind a firewall had accused eight others. When it joined again, all of them had to restart their messaging.
    [Fact]
    public void A_member_that_gossip_has_long_accused_is_not_downed_before_a_removal_has_had_time_to_complete()
    {
        Down(seconds: 0, awaitsRemoval: false);
        Assert.DoesNotContain(Slow, Down(seconds: 90, awaitsRemoval: true));
        Assert.DoesNotContain(Slow, Down(seconds: 104, awaitsRemoval: true));
        Assert.Contains(Slow, Down(seconds: 105, awaitsRemoval: true));
    }

    [Fact]
    public void A_member_that_has_returned_in_between_gets_the_whole_time_again()
    {
        Down(seconds: 0, awaitsRemoval: false);
        downing.Next(TimeSpan.FromSeconds(10), new HashSet<HostGeneration>(), awaitsRemoval: false, _ => true);
        Assert.Empty(Down(seconds: 20, awaitsRemoval: false));
    }

    List<HostGeneration> Down(int seconds, bool awaitsRemoval) => downing.Next(
        TimeSpan.FromSeconds(seconds), new HashSet<HostGeneration> { CutOff, Slow }, awaitsRemoval, host => host == CutOff.Host);
}
