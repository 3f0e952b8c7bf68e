using OvirtSpm.Guests.Store;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>H13: a stopped guest that is not registered has the UEFI variables 1 on this host, and 2 on another.</summary>
public sealed class LastRunTests : IAsyncLifetime
{
    BackupWorld world = null!, elsewhere = null!;
    ModelGuest here = null!, there = null!;

    public async ValueTask InitializeAsync()
    {
        (world, elsewhere) = (await BackupWorld.StartAsync(), await BackupWorld.StartAsync());
        // The same position and domains give both the same UUID and disks.
        (here, there) = (await world.AddGuestAsync("vm", 0, 1), await elsewhere.AddGuestAsync("vm", 0, 1));
        (here.IsRegistered, there.IsRegistered, there.Firmware) = (false, false, 2);
        Array.ForEach(elsewhere.Nodes, node => node.HostName = "host2");
    }

    public async ValueTask DisposeAsync()
    {
        await world.DisposeAsync();
        await elsewhere.DisposeAsync();
    }

    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 1)]
    [InlineData(false, true, 2)]
    public async Task The_firmware_state_comes_from_the_host_that_ran_the_guest_last(bool ranHere, bool ranThere, int expected)
    {
        (here.RanLastHere, there.RanLastHere) = (ranHere, ranThere);
        Join("live");

        var archive = await BackUpAsync();

        Assert.Equal((expected, null), (ModelGuest.Of(archive).Firmware, archive.FirmwareFault));
    }

    [Fact]
    public async Task Firmware_state_that_is_known_to_be_older_is_left_out()
    {
        (there.RanLastHere, there.IsDefined) = (true, false);
        Join("live");

        Assert.True((await BackUpAsync()).Firmware.IsEmpty);

        AssertWarned("lacks the firmware state of its last run, on 'host2'");
    }

    [Theory]
    [InlineData("live", true, null)]
    [InlineData("live", false, false)]
    [InlineData("dead", false, null)]
    public async Task If_no_host_can_prove_the_last_run_then_the_backup_and_its_readers_say_so(string state, bool isDefined, bool? ranLast)
    {
        const string Fault = "may have older firmware state than 'host2'";
        (there.IsDefined, there.RanLastHere) = (isDefined, ranLast);
        Join(state);

        await BackUpAsync();
        AssertWarned(Fault);
        Assert.Equal(Fault, Assert.Single(await world.Inspect().GuestsAsync(readsData: false)).FirmwareFault);
        await world.RestoreAsync("vm", "copy");
        AssertWarned(Fault);

        await world.AssertReadsAsync("copy", 1, 1, 1);
        Assert.Contains($"the backup of guest 'vm' {Fault}", Assert.Single(await world.Inspect().GuestsAsync(readsData: true)).Warnings);
    }

    [Fact]
    public async Task A_guest_that_no_other_host_has_known_needs_no_proof()
    {
        elsewhere.Guests.Clear();
        Join("live");
        Assert.Null((await BackUpAsync()).FirmwareFault);
    }

    void Join(string state)
    {
        foreach (var (own, other) in world.Nodes.Zip(elsewhere.Nodes))
        {
            own.OtherHosts.Add(new(2, "host2", state, 1, other.Url, "hsm", 0, "none", null, 0, Maintenance: false, "node"));
        }
    }

    async Task<GuestArchive> BackUpAsync()
    {
        await world.BackUpAsync(world.Nightly("mon"));
        return ArchiveFolder.Read(world.Backups, Assert.Single(world.Catalog.ArchiveFiles));
    }

    void AssertWarned(string fault) => Assert.Contains(world.Notes, note => note.Contains($"the backup of guest 'vm' {fault}"));
}
