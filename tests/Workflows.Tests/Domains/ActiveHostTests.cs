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
    public void The_text_of_an_earlier_release_and_the_fields_describe_the_same_host(string text, string? name, int? hostId, string use)
    {
        var host = Assert.Single(ActiveHost.Of(VolumeReply.Merged("v") with { ActiveOn = [text] }));
        Assert.Equal(new ActiveHost(name, hostId, use), host);
        Assert.Equal(text, host.Describe(withHostId: true));
    }
}
