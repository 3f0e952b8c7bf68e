using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>The disk 'web-0' held 1 at the backup 'mon', and is named 'old' now. It holds 3, and 'db-0' holds 2.</summary>
public sealed class RenamedDiskTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest web = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        web = await world.AddGuestAsync("web", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.AddGuestAsync("db", 0);
        await world.WriteAsync(web);
        await RenameAsync("web-0", "old");
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_former_name_replaces_no_disk_until_that_is_named(bool isReused, bool hasLaterBackup)
    {
        if (hasLaterBackup)
        {
            await world.BackUpAsync(world.Manual("tue", null, "old"), domain: 0);
        }
        if (isReused)
        {
            await RenameAsync("db-0", "web-0");
        }
        await world.WriteAsync(web);

        var refused = await Assert.ThrowsAsync<Refusal>(() => RestoreAsync("web-0"));

        Assert.Contains("'old'", refused.Message);
        await world.AssertReadsAsync("web", 4, 4);
        await RestoreAsync("web-0", name: "old");
        await world.AssertReadsAsync("web", hasLaterBackup ? 3 : 1, 4);
        await world.AssertReadsAsync("db", 2, 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_present_name_and_the_id_find_and_replace_the_renamed_disk(bool byId)
    {
        await RenameAsync("db-0", "web-0");

        await RestoreAsync(byId ? web.Disks["vda"] : "old");

        await world.AssertReadsAsync("web", 1, 3);
        await world.AssertReadsAsync("db", 2, 2);
    }

    async Task RenameAsync(string disk, string name) => await world.Nodes[0].AskAsync(new VolumeChange.Rename(name) { Volume = disk });

    async Task RestoreAsync(string disk, string? name = null)
    {
        var context = new TestCommand(world.Nodes).Context;
        var namesakes = new Namesakes(context, () => Task.FromResult<RestoreTarget?>(null));
        var chain = await BackupSet.ChainInAsync(world.Catalog, disk, null, Samples.Attached(), DateTimeOffset.UtcNow, namesakes);
        var (content, newest) = await BackupSet.OpenAsync(chain, null, PlainFile.OpenImage, context.Stop);
        using var source = new ImageSource(newest.File, DiskFormat.Raw, content, content.SizeBytes);
        await new DiskRestore(context, newest.Manifest, source, name, null) { Selected = disk }.RunAsync(null, inPlace: true);
    }
}
