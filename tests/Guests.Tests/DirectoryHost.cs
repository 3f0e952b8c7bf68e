using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Files.Tests;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Hosting;

namespace OvirtSpm.Guests.Tests;

/// <summary>Wires a <see cref="GuestHost"/>'s node to a domain in a directory. Its guests have no QEMU.</summary>
static class DirectoryHost
{
    public static HostNode Create(GuestWorld world, FileDomain domain, HostIdentity identity, TimeProvider clock, Meter meter, ILogger log)
    {
        var membership = new Membership(domain, identity, domain.Timing, clock, world.Choice);
        var uses = new VolumeUses(domain.Share);
        var activator = new FileActivator(domain, membership, uses);
        var growth = new WaitingGuests("the directory", () => Task.FromResult(long.MaxValue), _ => null, new GrowthRefusals(clock), clock);
        var guests = new GuestService(
            _ => throw new NotSupportedException(), _ => null, growth, new FileProbe(domain, membership, activator), GrowthPolicy.Default,
            clock, new MonitorInstruments(meter), log) { Libvirt = new SilentLibvirt() };
        var counters = new PoolCounters();
        var takeover = new FileTakeover(domain, clock, counters, _ => { });
        var volumes = new FileHost(
            domain, membership, uses, activator, guests, space => new CellImager(space), takeover, clock, world.Choice, counters, log);
        return new HostNode(membership, new LeaderState(membership, clock), volumes, guests, clock, log);
    }
}
