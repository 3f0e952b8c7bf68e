using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

public sealed class GuestTrimTests
{
    const int OffsetBytes = 1 << 20, LengthBytes = 64 << 10;

    [Fact]
    public void A_trim_over_NBD_reaches_the_LUN_from_the_moment_that_the_domain_has_discards_on()
    {
        using var site = new GuestSite();
        var (world, host) = (site.World, site.World.Source);
        world.Await(host.CallAsync(node => node.ActivateAsync(GuestWorld.Disk, readOnly: false)));
        var export = host.ExportAt(host.SocketOf(GuestWorld.Disk))!;
        Assert.Equal(7, WriteTrimAndRead());

        world.Await(world.Spm.CallAsync(node => node.AskAsync(new SpaceRequest { Discard = true })));
        world.Await(host.CallAsync(node => node.AskAsync(new ListVolumesRequest())));

        Assert.Equal(0, WriteTrimAndRead());

        byte WriteTrimAndRead() => world.Await(host.CallAsync(async _ =>
        {
            var data = Enumerable.Repeat((byte)7, LengthBytes).ToArray();
            await export.WriteAsync(OffsetBytes, data, fua: false, default);
            await export.TrimAsync(OffsetBytes, LengthBytes, fua: false, default);
            await export.ReadAsync(OffsetBytes, data, default);
            return data[0];
        }));
    }
}
