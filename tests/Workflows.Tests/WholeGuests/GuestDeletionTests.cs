using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class GuestDeletionTests : TwoDomainGuest
{
    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_deletion_blocks_the_guest_until_it_is_repeated() => TestCommand.InterruptEverywhereAsync(
        World.Nodes, PrepareAsync,
        context => World.Guests is [] ? Task.CompletedTask : RunAsync(new DeleteGuestRequest(Disks: true), context),
        async () => Assert.Equal((0, 0), (World.Guests.Count, (await World.AliasesAsync()).Count)),
        async () => Assert.True(Guest.Rollback is not null || (await World.AliasesAsync()).Count == 2));

    [Theory]
    [InlineData("vm-1")]
    [InlineData("vm-1@one")]
    public async Task H33_an_active_volume_of_a_later_disk_refuses_a_deletion_before_any_change(string alias)
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var active = (await World.Nodes[1].VolumesAsync()).Single(volume => volume.Alias == alias)
            with { ActiveHosts = [new(TestNode.Name, 1, ActiveHost.Read)] };
        World.Nodes[1].Intercept = request => (request as GetVolumeRequest)?.Volume == active.Volume ? active : null;

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), $"'{alias}' is active on host1");

        await World.AssertDisksAsync("vm-0", "vm-1");
        Assert.Null(Guest.Rollback);
    }

    [Fact]
    public async Task H33_a_host_that_could_not_undefine_the_guest_refuses_a_deletion_before_any_change()
    {
        Guest.Obstacle = "its NVRAM is a link.";

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), "its NVRAM is a link");

        await World.AssertDisksAsync("vm-0", "vm-1");
        Assert.Null(Guest.Rollback);
    }

    [Theory]
    [InlineData(true, "its edits on 'host1' could not be saved")]
    [InlineData(false, "'host2' does not answer")]
    public async Task H34_disks_are_deleted_despite_unsaved_edits_or_a_silent_host_only_by_force(bool hasEdits, string words)
    {
        Guest.HasEdits = hasEdits;
        World.Nodes[1].OtherHosts.AddRange(hasEdits ? [] : [Stopped("host2")]);

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), words);
        await World.AssertDisksAsync("vm-0", "vm-1");
        Assert.Equal((null, null), (Guest.Rollback, Guest.Claims));

        await RunAsync(new DeleteGuestRequest(Disks: true, Force: true));
        await World.AssertDisksAsync();
    }

    [Fact]
    public async Task H34_a_fenced_host_does_not_delay_a_deletion()
    {
        World.Nodes[1].OtherHosts.Add(Stopped("host2"));
        World.GoneHosts.Add("host2");

        await RunAsync(new DeleteGuestRequest(Disks: true));

        await World.AssertDisksAsync();
    }

    [Fact]
    public async Task H34_a_deletion_spares_a_disk_that_virsh_has_just_detached()
    {
        Guest.UnsavedDetach = "vdb";

        await RunAsync(new DeleteGuestRequest(Disks: true));

        Assert.Empty(World.Guests);
        Assert.Contains(await World.Nodes[^1].AskAsync(new ListVolumesRequest()), volume => volume.Alias == "vm-1");
    }

    static HostReply Stopped(string name) => new(2, name, "free", 1, "http://127.0.0.1:1", "hsm", 0, "none", null, 0, Maintenance: false);
}
