namespace OvirtSpm.Workflows.Tests.Domains;

public sealed class ActiveHostTests
{
    [Theory]
    [InlineData("hosta (host id 3)", "hosta", 3, ActiveHost.Write)]
    [InlineData("hosta (host id 3), read-only", "hosta", 3, ActiveHost.Read)]
    [InlineData("host id 12, being prepared", null, 12, ActiveHost.Prepare)]
    [InlineData("a, b (host id 1), activation map unreadable: counts as in use", "a, b", 1, ActiveHost.Unreadable)]
    [InlineData("ovirt1, possibly", "ovirt1", null, ActiveHost.Possible)]
    [InlineData("laptop", "laptop", null, ActiveHost.Write)]
    public void A_host_is_described_with_its_id_and_its_use(string text, string? name, int? hostId, string use) =>
        Assert.Equal(text, new ActiveHost(name, hostId, use).Describe(withHostId: true));
}
