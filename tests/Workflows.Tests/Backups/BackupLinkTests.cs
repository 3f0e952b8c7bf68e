using OvirtSpm.Linux.Processes;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Backups that an administrator has moved or linked. 'mon' is a full backup that reads 1, and 'tue' reads 2.</summary>
public sealed class BackupLinkTests : IAsyncLifetime
{
    BackupWorld world = null!;

    string Far => world.At("far");

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(guest);
        await world.BackUpAsync(world.Nightly("tue"));
        Directory.CreateDirectory(Far, BackupFolder.Private);
        File.SetUnixFileMode(world.Backups, BackupFolder.Private);
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Fact]
    public async Task Linked_folders_images_manifests_and_archives_are_listed_verified_and_restored()
    {
        var sizes = (await world.Inspect().DisksAsync(readsData: false)).ConvertAll(one => one.FileBytes);
        MoveAway($"{world.Backups}/mon");
        Array.ForEach(Directory.GetFiles($"{world.Backups}/tue"), MoveAway);

        await world.VerifyAsync();
        await world.RestoreAsync("vm", "copy");

        await world.AssertReadsAsync("copy", 2, 2);
        Assert.Equal(2, (await ChainAsync(null)).Count);
        Assert.Equal(sizes, (await world.Inspect().DisksAsync(readsData: false)).Select(one => one.FileBytes));
    }

    [Fact]
    public async Task A_link_to_a_checkpoint_is_another_name_for_it()
    {
        MoveAway($"{world.Backups}/mon");
        File.CreateSymbolicLink($"{world.Backups}/first", "mon/");
        File.CreateSymbolicLink($"{world.Backups}/latest", "tue");

        await world.RestoreAsync("vm", "copy", "first");

        await world.AssertReadsAsync("copy", 1, 1);
        Assert.Equal(2, world.Catalog.All.Count);
        Assert.Equal(await ChainAsync("tue"), await ChainAsync("latest"));
        await GuestSource.FindAsync(new TestCommand(world.Nodes).Context, $"{world.Backups}/latest", "vm", null, null);
    }

    [Fact]
    public async Task A_link_in_a_folder_that_others_can_write_is_followed_only_if_the_user_names_it()
    {
        var (full, last) = ((await ChainAsync("mon"))[0], $"{world.Backups}/last.qcow2");
        MoveAway($"{world.Backups}/mon");
        File.CreateSymbolicLink(last, full);
        File.SetUnixFileMode(world.Backups, BackupFolder.Private | UnixFileMode.OtherWrite);
        var context = new TestCommand(world.Nodes).Context;

        Assert.Contains("mon is a symbolic link", (await Assert.ThrowsAsync<Refusal>(() => ChainAsync("tue"))).Message);
        await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", "copy", "mon"));
        await (await GuestSource.FindAsync(context, $"{world.Backups}/mon", "vm", null, null)).VerifyAsync();
        Assert.Single(await BackupSet.FindAsync([last], null, PlainFile.OpenImage, context.Stop, areNamed: true));
        File.CreateSymbolicLink(BackupManifest.PathOf(last), BackupManifest.PathOf(full));
        Assert.Single(await BackupSet.FindAsync([last], null, PlainFile.OpenImage, context.Stop, areNamed: true));
        await Assert.ThrowsAsync<Refusal>(() => BackupSet.FindAsync([last], null, PlainFile.OpenImage, context.Stop));
    }

    [Fact]
    public async Task Nothing_is_written_or_pruned_through_a_link()
    {
        MoveAway($"{world.Backups}/mon");
        Directory.CreateDirectory($"{Far}/mon/.db-01234567.qcow2.left.part");
        var before = Directory.GetFileSystemEntries($"{Far}/mon").Order().ToList();
        await world.AddGuestAsync("other", 0);

        await world.BackUpAsync(world.Nightly("wed") with { FullEvery = 1, Keep = 1 });

        Assert.NotEmpty((await world.TryBackUpAsync(world.Manual("mon", "other"))).Failures);
        Assert.Equal(before, Directory.GetFileSystemEntries($"{Far}/mon").Order());
    }

    [Fact]
    public async Task A_broken_link_causes_a_warning_unless_it_looks_like_a_newer_checkpoint()
    {
        File.CreateSymbolicLink($"{world.Backups}/archive", $"{Far}/old");
        File.CreateSymbolicLink($"{world.Backups}/20200101-020000", $"{Far}/20200101-020000");
        File.SetLastWriteTimeUtc(File.CreateSymbolicLink($"{world.Backups}/sun", $"{Far}/sun").FullName, DateTime.UnixEpoch);

        await world.VerifyAsync();
        await world.RestoreAsync("vm", "copy");

        Assert.Equal(3, world.Notes.Count(note => note.Contains("is a broken link")));
        Assert.Equal(2, (await ChainAsync(null)).Count);
        foreach (var name in new[] { "wed", "29990101-020000" })
        {
            var link = File.CreateSymbolicLink($"{world.Backups}/{name}", $"{Far}/spm-{name}");
            File.SetLastWriteTimeUtc(link.FullName, DateTime.UtcNow.AddDays(1));
            Assert.Contains($"{name} may be a newer", (await Assert.ThrowsAsync<Refusal>(() => ChainAsync(null))).Message);
            await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm"));
            await Assert.ThrowsAsync<Refusal>(world.VerifyAsync);
            Assert.Contains($"{name} is a broken link", (await Assert.ThrowsAsync<Refusal>(() => ChainAsync(name))).Message);
            Assert.Equal(2, (await ChainAsync("tue")).Count);
            link.Delete();
        }
    }

    [Fact]
    public async Task A_broken_link_to_the_base_is_named_and_stops_only_its_own_chain()
    {
        await world.BackUpAsync(world.Nightly("wed") with { FullEvery = 1 });
        MoveAway($"{world.Backups}/mon");
        Directory.Delete(Far, recursive: true);

        Assert.Contains("mon is a broken link", (await Assert.ThrowsAsync<Refusal>(() => ChainAsync("tue"))).Message);
        Assert.Single(await ChainAsync(null));
    }

    [Fact]
    public void A_link_is_not_followed_into_a_loop_or_to_a_device_or_through_an_unsafe_link()
    {
        var open = Directory.CreateDirectory(world.At("open")).FullName;
        File.SetUnixFileMode(open, BackupFolder.Private | UnixFileMode.OtherWrite);
        File.CreateSymbolicLink($"{open}/file", world.Catalog.All[0].File);

        foreach (var (name, target) in new[] { ("loop", "loop"), ("device", "/dev/null"), ("unsafe", "../open/file") })
        {
            Assert.Throws<Refusal>(() => PlainFile.OpenRead(File.CreateSymbolicLink($"{Far}/{name}", target).FullName));
        }
    }

    void MoveAway(string path)
    {
        var target = Path.Combine(Far, Path.GetFileName(path));
        Directory.Move(path, target);
        File.CreateSymbolicLink(path, target);
    }

    Task<List<string>> ChainAsync(string? checkpoint) =>
        BackupSet.ChainInAsync(world.Catalog, "vm-0", checkpoint, Samples.Attached(), DateTimeOffset.UtcNow);
}
