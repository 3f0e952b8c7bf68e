using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Node.Hosting;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class SeenHostsTests
{
    [Fact]
    public void Hosts_that_die_while_this_one_leads_are_told_once_and_again_when_they_are_back()
    {
        var noted = new NotedEvents();
        var seen = new SeenHosts(noted);
        void Look(HostState second, HostState third) => seen.Update([View(2, second), View(3, third)], host => $"host{host.Id}");
        Look(HostState.Live, HostState.Dead);
        Look(HostState.Fail, HostState.Dead);
        Look(HostState.Dead, HostState.Free);
        Look(HostState.Dead, HostState.Free);
        Look(HostState.Live, HostState.Free);

        Assert.Equal([EventKind.HostLost, EventKind.HostBack], noted.Events.Select(one => one.Kind));
        Assert.All(noted.Events, one => Assert.StartsWith("host2 is ", one.Text));
        seen.Forget();
        Look(HostState.Dead, HostState.Free);
        Assert.Equal(2, noted.Events.Count);
    }

    static HostView View(int id, HostState state) => new(id, 1, default, state, default, default, default, 1);
}
