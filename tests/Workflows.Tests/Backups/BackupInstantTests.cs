using OvirtSpm.Linux.Processes;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>H13: guests with disks in two domains, which write at every request of their backup.</summary>
public sealed class BackupInstantTests : IAsyncLifetime
{
    BackupWorld world = null!;

    public async ValueTask InitializeAsync() => world = await BackupWorld.StartAsync();

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H13_a_running_guest_in_a_shared_and_a_local_domain_is_saved_at_one_instant(bool isManual)
    {
        world.Nodes[1].Kind = "btrfs";
        var guest = await world.AddGuestAsync("vm", 1, 0, 1);
        await world.TryStartAsync(guest);
        var disks = await world.DisksAsync(guest);
        var command = new TestCommand(world.Nodes) { BeforeRequest = () => world.WriteAsync(guest, disks) };

        await world.BackUpAsync(isManual ? world.Manual("mon", "vm") : world.Nightly("mon"), command.Context);

        await AssertOneInstantAsync(3);
    }

    [Theory]
    [InlineData("btrfs", false)]
    [InlineData("btrfs", true)]
    [InlineData("block", false)]
    [InlineData("block", true)]
    public async Task H13_a_guest_that_starts_or_stops_while_another_is_saved_is_saved_at_one_instant(string kind, bool wasRunning)
    {
        world.Nodes[1].Kind = kind;
        await world.AddGuestAsync("first", 0);
        var guest = await world.AddGuestAsync("vm", 0, 1);
        var disks = await world.DisksAsync(guest);
        if (wasRunning)
        {
            await world.TryStartAsync(guest);
        }
        var (command, hasChanged) = (new TestCommand(world.Nodes), false);
        command.BeforeRequest = async () =>
        {
            if (!hasChanged && command.Sent.Last().EndsWith("/downloads", StringComparison.Ordinal))
            {
                hasChanged = true;
                await (wasRunning ? world.StopAsync(guest) : world.TryStartAsync(guest));
            }
            if (hasChanged && guest.IsRunning)
            {
                await world.WriteAsync(guest, disks);
            }
        };

        await world.BackUpAsync(world.Nightly("mon"), command.Context);

        Assert.Equal(!wasRunning, guest.IsRunning);
        await AssertOneInstantAsync(2);
    }

    [Fact]
    public async Task H13_a_guest_that_starts_just_before_its_disks_are_held_gets_no_archive()
    {
        world.Nodes[1].Kind = "btrfs";
        var guest = await world.AddGuestAsync("vm", 0, 1);
        var command = new TestCommand(world.Nodes);
        command.BeforeRequest = async () =>
        {
            if (command.Sent.Last().EndsWith("/snapshots", StringComparison.Ordinal))
            {
                await world.TryStartAsync(guest);
            }
        };

        var outcome = await world.TryBackUpAsync(world.Nightly("mon"), command.Context);

        Assert.Contains("Repeat the backup", Assert.Single(outcome.Failures).Message);
        Assert.Empty(world.Catalog.ArchiveFiles);
        await world.BackUpAsync(world.Nightly("tue"));
    }

    [Fact]
    public async Task A_local_disk_that_fails_leaves_the_guest_running_and_its_other_disks_saved()
    {
        world.Nodes[1].Kind = "btrfs";
        var guest = await world.AddGuestAsync("vm", 0, 1);
        await world.TryStartAsync(guest);
        var command = new TestCommand(world.Nodes);
        command.BeforeRequest = () => command.Sent.Last().EndsWith("/downloads", StringComparison.Ordinal)
            ? throw Refusal.NoSpace("there is no room for a snapshot.") : Task.CompletedTask;

        var outcome = await world.TryBackUpAsync(world.Nightly("mon"), command.Context);

        Assert.Contains("'vm-1': there is no room", Assert.Single(outcome.Failures).Message);
        Assert.Equal("vm-0", Assert.Single(outcome.Written).Alias);
        Assert.False(world.IsPaused);
    }

    async Task AssertOneInstantAsync(int disks)
    {
        var backups = world.Catalog.All.Where(one => one.Manifest.Alias!.StartsWith("vm-", StringComparison.Ordinal)).ToList();
        List<int> numbers = [];
        foreach (var backup in backups)
        {
            using var content = await LayeredDisk.OpenAsync([backup.File], PlainFile.OpenImage);
            var start = new byte[512];
            await content.ReadAsync(0, start);
            numbers.Add(BitConverter.ToInt32(start));
        }
        Assert.Equal(Enumerable.Repeat(numbers[0], disks), numbers);
        Assert.Single(backups.DistinctBy(one => one.Manifest.Taken));
        Assert.False(world.IsPaused);
    }
}
