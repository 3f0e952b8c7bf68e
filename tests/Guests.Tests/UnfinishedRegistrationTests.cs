using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

public sealed class UnfinishedRegistrationTests
{
    [Fact]
    public void A_guest_volume_without_a_record_is_called_damaged_only_if_it_stays_so()
    {
        using var site = new GuestSite();
        var (world, other) = (site.World, site.World.Source);
        world.Await(world.Spm.CallAsync(node => node.AskAsync(new GuestVolumeRequest(Guid.NewGuid(), Guid.Parse(GuestSite.Uuid), "vm"))));

        site.Wait(seconds: 30);
        Assert.DoesNotContain("damaged or incomplete", Warnings());
        site.Wait(seconds: 35);
        Assert.Contains("damaged or incomplete", Warnings());

        string Warnings() => world.Await(other.CallAsync(node => Task.FromResult(string.Join('\n', node.Status().Warnings))));
    }
}
