using OvirtSpm.Guests.Host;

namespace OvirtSpm.Guests.Tests;

public sealed class PostponedVolumeTests
{
    [Fact]
    public void An_attachment_lasts_until_its_volume_is_served_again_and_can_be_deactivated()
    {
        using var world = GuestWorld.Started();
        var (host, disk) = (world.Source, Guid.Parse(GuestWorld.Disk));
        world.Await(host.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        host.Attachments!.List.Put(new Attachment(disk, disk, "", AttachmentState.Writer));
        host.KillNodeDuringOutage();
        world.RunUntil(() => host.Attachments is { IsReady: true } disks && disks.Host.Volumes.IsPostponed(disk), "the restart");

        var refused = Assert.Throws<Refusal>(() => world.Await(host.CallAsync(node => node.Attachments!.DetachAsync("db"))));
        world.RunUntil(() => host.IsWriter && host.IsIdle, "the volume");
        world.Await(host.CallAsync(node => node.Attachments!.DetachAsync("db")));

        Assert.Contains("stays active", refused.Message);
        Assert.Empty(host.Active);
    }

    [Fact]
    public void A_snapshot_of_a_whole_guest_is_refused_for_its_postponed_disk()
    {
        using var world = GuestWorld.Started();
        var (host, disk) = (world.Source, Guid.Parse(GuestWorld.Disk));
        world.Await(host.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        host.StartQemu("running");
        host.KillNodeDuringOutage();
        world.RunUntil(() => host.Attachments?.Host is { Membership.IsValid: true } live && live.Volumes.IsPostponed(disk), "the restart");
        var snapshot = new GuestWork.Snapshot("s1", Quiesce: "off") { Guest = "vm" };

        var refused = Assert.Throws<Refusal>(() => world.Await(host.CallAsync(node => node.GuestTasks!.BeginAsync(snapshot))));

        Assert.Contains("db stays active", refused.Message);
    }
}
