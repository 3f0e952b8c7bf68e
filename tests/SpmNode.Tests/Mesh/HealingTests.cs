using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>The decisions that let a mesh heal: whom the SPM downs, and when a host joins afresh.</summary>
public sealed class HealingTests
{
    static readonly HostGeneration Self = new(1, 1), Spm = new(2, 1), CutOff = new(3, 1), Slow = new(4, 1);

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

    [Theory]
    [InlineData(30, 1, true, false, false, true)] // the SPM's side has removed this host
    [InlineData(30, 45, false, true, true, true)] // the SPM runs on the other side of a split
    [InlineData(30, 44, false, true, true, false)]
    [InlineData(30, 600, false, true, false, false)] // the SPM is dead
    [InlineData(30, 600, false, false, false, false)] // the SPM is frozen
    [InlineData(3, 15, false, false, false, true)] // the SPM has founded another small mesh, as after a rekey
    [InlineData(3, 600, false, true, false, false)]
    public void A_host_that_has_lost_the_SPM_joins_afresh_only_if_the_SPM_goes_on_without_it(
        int members, int seconds, bool wasRefused, bool isCutOff, bool hasRenewed, bool restarts)
    {
        var state = new MeshState(Self, Spm, new Peer(Spm, "192.0.2.2", 8400), MeshPlace.Inside, null, false, null)
        {
            Members = members, Loss = new SpmLoss(TimeSpan.FromSeconds(seconds), wasRefused, isCutOff, hasRenewed),
        };
        Assert.Equal(restarts, MeshStep.Next(state) is MeshStep.Restart);
    }

    List<HostGeneration> Down(int seconds, bool awaitsRemoval) => downing.Next(
        TimeSpan.FromSeconds(seconds), new HashSet<HostGeneration> { CutOff, Slow }, awaitsRemoval, host => host == CutOff.Host);
}
