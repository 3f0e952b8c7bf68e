using OvirtSpm.Contracts;
using OvirtSpm.Node.Hosting;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class UnreachedHostsTests
{
    [Fact]
    public void A_rack_that_does_not_answer_is_one_warning()
    {
        var warning = Assert.Single(OfRack(isFenced: _ => false));

        Assert.StartsWith("h11, h12, h13 and 5 more hosts hold their host ids", warning.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_network_is_not_blamed_for_the_hosts_of_a_rack_that_were_fenced()
    {
        Assert.Empty(OfRack(isFenced: _ => true));
        Assert.Equal(18, Assert.Single(OfRack(isFenced: host => host < 18)).HostId);
    }

    static List<WarningReply> OfRack(Predicate<int> isFenced) =>
        UnreachedHosts.Warnings(Enumerable.Range(11, 8), host => $"h{host}", isFenced);
}
