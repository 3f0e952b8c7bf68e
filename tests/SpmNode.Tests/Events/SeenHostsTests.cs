using OvirtSpm.Api.Tests;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Node.Hosting;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class SeenHostsTests
{
    readonly NotedEvents noted = new();
    readonly SeenHosts seen;
    bool isSecondOff;

    public SeenHostsTests() => seen = new(noted, host => $"host{host.Id}", host => host.Id == 2 && isSecondOff);

    [Fact]
    public void A_host_that_is_found_off_is_lost_once_and_back_once()
    {
        isSecondOff = true;
        Look(HostState.Live, HostState.Free);
        Look(HostState.Fail, HostState.Free);
        Look(HostState.Dead, HostState.Free);
        isSecondOff = false;
        Look(HostState.Live, HostState.Free);
        Look(HostState.Live, HostState.Free);

        Assert.Equal(["host2 is lost: it was found off, or fenced", "host2 is back"], noted.Events.Select(one => one.Text));
    }

    [Fact]
    public void A_new_SPM_records_the_loss_of_its_predecessor_but_not_what_that_has_recorded()
    {
        Look(HostState.Live, HostState.Dead, isSpm: false);
        Look(HostState.Dead, HostState.Dead);

        Assert.Equal("host2 is lost: it no longer renews its host id", Assert.Single(noted.Events).Text);
    }

    void Look(HostState second, HostState third, bool isSpm = true) => seen.Update([View(2, second), View(3, third)], isSpm);

    static HostView View(int id, HostState state) => new(id, 1, default, state, default, default, default, 1);
}
