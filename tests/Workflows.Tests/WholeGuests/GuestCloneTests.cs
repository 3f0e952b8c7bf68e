using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class GuestCloneTests : TwoDomainGuest
{
    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_clone_leaves_no_further_disks() => TestCommand.InterruptEverywhereAsync(
        World.Nodes, PrepareAsync,
        async context =>
        {
            if (!(await World.AliasesAsync()).SequenceEqual(["copy-vda", "copy-vdb", "vm-0", "vm-1"]))
            {
                await RunAsync(new CloneGuestRequest("copy"), context);
            }
        },
        async () =>
        {
            await World.AssertDisksAsync("copy-vda", "copy-vdb", "vm-0", "vm-1");
            var disks = await World.DisksAsync(World.Guests.Single(one => one.Name == "copy"));
            Assert.Equal(World.Nodes, disks.Select(disk => disk.Node));
        });

    [Fact, Trait("sweep", "workflows")]
    public Task Interrupted_clones_of_a_running_guests_snapshot_are_completed_by_a_repetition() => TestCommand.InterruptEverywhereAsync(
        World.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
            await World.WriteAsync(Guest);
            Guest.IsRunning = true;
        },
        context => RunAsync(new CloneGuestRequest { Names = ["a", "b"], Snapshot = "one", IfAbsent = true }, context),
        async () =>
        {
            await World.AssertDisksAsync("a-vda", "a-vdb", "b-vda", "b-vdb", "vm-0", "vm-1");
            Assert.Equal([Guest.Firmware - 1, Guest.Firmware - 1], World.Guests.Where(one => one != Guest).Select(one => one.Firmware));
        });

    [Fact]
    public async Task A_name_that_is_taken_refuses_all_clones_before_the_first_copy()
    {
        await RunAsync(new CloneGuestRequest("b"));

        await AssertRefusedAsync(new CloneGuestRequest { Names = ["a", "b"] }, "'b' already exists");
        await AssertRefusedAsync(new CloneGuestRequest { Names = ["a", "vm"], IfAbsent = true }, "'vm' already exists");

        await World.AssertDisksAsync("b-vda", "b-vdb", "vm-0", "vm-1");
    }

    [Fact]
    public async Task Clones_that_fail_halfway_name_those_that_exist()
    {
        var command = new TestCommand(World.Nodes);
        World.Nodes[1].Intercept = request =>
            request is VolumeChange.Rename { Alias: "b-vdb" } ? throw Refusal.NoSpace("the pool is full.") : null;

        await Assert.ThrowsAsync<Refusal>(() => RunAsync(new CloneGuestRequest { Names = ["a", "b"] }, command.Context));

        Assert.Contains("these clones exist: 'a'.", string.Concat(command.Context.Progress.Details.Notes));
    }

    [Theory, Trait("sweep", "workflows")]
    [InlineData("shop")]
    [InlineData("vm-old")]
    public Task H33_an_interrupted_rename_blocks_the_guest_until_it_is_repeated(string name) => TestCommand.InterruptEverywhereAsync(
        World.Nodes, PrepareAsync,
        context => new GuestOperations().RunAsync(InNode(context), new RenameGuestRequest(name) { Disk = $"{Guest.Uuid}" }, "disk-1-0"),
        async () =>
        {
            await World.AssertDisksAsync($"{name}-0", $"{name}-1");
            Assert.Equal((name, null), (Guest.Name, Guest.Rollback));
        },
        async () => Assert.True(
            Guest.Rollback is not null || (await World.AliasesAsync()).SequenceEqual([$"{Guest.Name}-0", $"{Guest.Name}-1"])));

    [Fact]
    public async Task A_rename_is_refused_for_a_running_guest_a_taken_name_and_a_pool_with_an_earlier_release()
    {
        await RunAsync(new CloneGuestRequest("other"));
        await AssertRefusedAsync(new RenameGuestRequest("other"), "another guest named 'other'");
        Guest.IsRunning = true;
        await AssertRefusedAsync(new RenameGuestRequest("shop"), "spm guest stop vm");
        (Guest.IsRunning, World.StoresClaims) = (false, false);
        await AssertRefusedAsync(new RenameGuestRequest("shop"), "Upgrade all hosts");

        Assert.Equal(("vm", null), (Guest.Name, Guest.Rollback));
    }
}
