using System.Net;
using OvirtSpm.Api.Client;

namespace OvirtSpm.Api.Tests;

public sealed class NodeAddressTests
{
    [Theory]
    [InlineData("http://127.0.0.1:7400", true)]
    [InlineData("http://127.8.0.1:7400", true)]
    [InlineData("http://localhost:7400", true)]
    [InlineData("http://LOCALHOST:7400", true)]
    [InlineData("http://[::1]:7400", true)]
    [InlineData("http://[::ffff:127.0.0.1]:7400", true)]
    [InlineData("http://0.0.0.0:7400", true)]
    [InlineData("http://[::]:7400", true)]
    [InlineData("http://[fe80::1%3]:7400", true)]
    [InlineData("http://192.0.2.1:7400", false)]
    [InlineData("http://[2001:db8::1]:7400", false)]
    [InlineData("http://hosta:7400", false)]
    [InlineData("", false)]
    public void Addresses_that_lead_back_to_whoever_uses_them_are_known(string url, bool ownHostOnly) =>
        Assert.Equal(ownHostOnly, NodeAddress.IsForOwnHostOnly(url));

    [Theory]
    [InlineData("http://127.0.0.1:7400", "127.0.0.1:7400", "http://127.0.0.1:7400", true)]
    [InlineData("http://127.0.0.1:7400", "127.0.0.1:7400", "http://localhost:7400/", true)]
    [InlineData("http://127.0.0.1:7402", "127.0.0.1:7402", "http://127.0.0.1:7401", false)]
    [InlineData("http://hostb:7400", "0.0.0.0:7400", "http://127.0.0.1:7400", true)]
    [InlineData("http://192.0.2.2:7400", "192.0.2.2:7400", "http://127.0.0.1:7400", false)]
    [InlineData("http://192.0.2.2:7400", "192.0.2.2:7400", "http://192.0.2.1:7400", false)]
    [InlineData("http://san:7400", "192.0.2.2:7400", "http://san:7400", true)]
    [InlineData("http://hostb:7400", "192.0.2.2:7400", "http://192.0.2.2:7400", true)]
    [InlineData("http://127.0.0.1:7400", "127.0.0.1:7400", "", false)]
    public void A_node_knows_addresses_that_it_answers_itself(string own, string listening, string other, bool here) =>
        Assert.Equal(here, new NodeAddress(own, IPEndPoint.Parse(listening)).IsAnsweredHere(other));
}
