namespace OvirtSpm.EndToEnd.Availability;

[Trait("suite", "libvirt")]
public sealed class GuestRollbackTests
{
    [Fact]
    public async Task A_stopped_guest_is_backed_up_rolled_back_in_place_and_starts_on_the_other_host()
    {
        await using var rack = await Rack.StartAsync(agent: null);
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios);
        await a.DoAsync("virsh destroy vm; spm backup create --guest vm --to $RACK/backup --checkpoint monday");
        var firmware = await guest.FirmwareAsync(a);
        Assert.Matches("vm +monday .*complete", await a.DoAsync("spm backup list $RACK/backup --guests"));
        await a.DoAsync("virsh desc vm --config later; spm guest register vm; virsh start vm");
        await guest.ChangeFirmwareAsync(a, "later");
        await a.RefusedAsync("spm guest restore $RACK/backup vm --in-place", "Shut its guest down");

        var said = await a.DoAsync("virsh destroy vm; spm guest restore $RACK/backup vm --in-place 2>&1");

        Assert.Matches("(?s)previous content is kept.*firmware state are kept in", said);
        Assert.DoesNotContain("later", await b.DoAsync("spm guest start vm; virsh desc vm"));
        Assert.Equal(firmware, await guest.InitialFirmwareAsync(b));
    }
}
