using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

public sealed class AgentAddressTests
{
    const string Answer = """
        if.count            : 3
        if.0.name           : lo
        if.0.addr.0.addr    : 127.0.0.1
        if.1.name           : eth0
        if.1.hwaddr         : 52:54:00:aa:00:01
        if.1.addr.0.addr    : fe80::1
        if.1.addr.1.addr    : 2001:DB8::5
        if.1.addr.2.addr    : 192.0.2.5
        if.1.addr.3.addr    : <img src=x> $(reboot)
        if.2.name           : docker0
        if.2.hwaddr         : 02:42:00:00:00:01
        if.2.addr.0.addr    : 172.17.0.1
        """;

    [Theory]
    [InlineData("52:54:00:AA:00:01", "192.0.2.5 2001:db8::5")]
    [InlineData("52:54:00:bb:00:02", "192.0.2.5 172.17.0.1 2001:db8::5")]
    public void Only_addresses_are_taken_from_an_agent_and_those_of_the_guests_cards_are_preferred(string mac, string expected) =>
        Assert.Equal(expected, string.Join(' ', AgentAddresses.Parse(Answer, [mac])));

    [Fact]
    public async Task A_silent_agent_gets_one_query_however_often_it_is_asked_and_keeps_no_other_from_answering()
    {
        using var site = new GuestSite();
        var (libvirt, silent, queries) = (site.World.Spm.Libvirt, Guid.NewGuid(), 0);
        var late = new TaskCompletionSource<string>();
        libvirt.Interfaces = guest =>
        {
            queries += guest == silent ? 1 : 0;
            return guest == silent ? late.Task : Task.FromResult(Answer);
        };
        var agents = new AgentAddresses(libvirt);

        for (var round = 0; round < 20; round++)
        {
            Assert.Null(await agents.TryReadAsync(silent, [], new CancellationToken(canceled: true)));
        }

        Assert.Equal(1, queries);
        Assert.Contains("192.0.2.5", (await agents.TryReadAsync(Guid.NewGuid(), [], CancellationToken.None))!);
        late.SetResult("");
    }
}
