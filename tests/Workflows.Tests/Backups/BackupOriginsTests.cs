using OvirtSpm.Workflows.Backups;
using static OvirtSpm.Workflows.Tests.Backups.Samples;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>A disk or guest and its copy in another pool have one id, and write to one backup directory.</summary>
public sealed class BackupOriginsTests
{
    /// <param name="daysBefore">How much older the backup from the domain 'old' is than the one from 'new'.</param>
    /// <param name="attached">The host's domains.</param>
    [Theory]
    [InlineData("old", 1, "old", true)]
    [InlineData("old", 90, "old", true)]
    [InlineData("old", 1, "new", false)]
    [InlineData("old", 1, "third", true)]
    [InlineData("old", 9, "new", false)]
    [InlineData("old", 9, "third", false)]
    [InlineData("old", 1, "old new", false)]
    [InlineData("new", 1, "third", false)]
    [InlineData(null, 1, "third", false)]
    public async Task The_newest_backup_needs_a_choice_if_another_pool_may_have_the_disk(
        string? earlierDomain, int daysBefore, string attached, bool needsChoice)
    {
        var db = Disk(1, "db");
        var earlier = Manifest(db, "mon", hoursAgo: 24 * daysBefore) with { Domain = earlierDomain };
        var newest = Manifest(db, "tue", hoursAgo: 0) with { Domain = "new", After = ["mon"] };
        var catalog = new BackupCatalog([Stored(earlier), Stored(newest)]);

        var failure = await Record.ExceptionAsync(() =>
            Attached(attached.Split(' ')).RequireOneAsync("'db'", [.. catalog.All.Select(BackupOrigins.Checkpoint.Of)]));

        Assert.Equal(needsChoice, failure is not null);
        Assert.True(failure is null || failure.Message.Contains("--checkpoint tue") && failure.Message.Contains("--checkpoint mon"));
    }

    /// <param name="domains">The domain of each hour's backup, the oldest first. Only 'main' is attached.</param>
    [Theory]
    [InlineData("old old main main", false)]
    [InlineData("older old main", false)]
    [InlineData("main spare spare main", false)]
    [InlineData("far main far main", true)]
    [InlineData("far main far old main", true)]
    [InlineData("old main far", true)]
    public async Task A_moved_disk_needs_no_choice_unless_another_domain_takes_turns_or_wrote_last(string domains, bool needsChoice)
    {
        var backups = domains.Split(' ').Select((domain, hour) => Manifest(Disk(1, "db"), $"{hour}", -hour) with { Domain = domain });
        var catalog = new BackupCatalog(backups.Select(Stored));

        var failure = await Record.ExceptionAsync(() =>
            Attached("main").RequireOneAsync("'db'", [.. catalog.All.Select(BackupOrigins.Checkpoint.Of)]));

        Assert.Equal(needsChoice, failure is Refusal);
    }

    [Fact]
    public async Task A_guest_whose_former_domain_was_detached_gets_its_newest_backup_with_a_note()
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        AttributeToAnotherPool(world, "mon");
        await world.WriteAsync(guest);
        await world.BackUpAsync(world.Nightly("tue"));
        await world.WriteAsync(guest);

        await world.RollBackAsync("vm");

        await world.AssertReadsAsync("vm", 2, 2);
        Assert.Contains(world.Notes, note => note.Contains("has moved") && note.Contains("--checkpoint mon"));
    }

    [Fact]
    public async Task A_copy_that_was_renamed_does_not_leave_the_name_to_another_disk()
    {
        var (db, unrelated) = (Disk(1, "db"), Disk(2, "db"));
        var catalog = new BackupCatalog(
        [
            Stored(Manifest(db, "mon") with { Domain = "production" }), Stored(Manifest(unrelated, "wed") with { Domain = "staging" }),
            Stored(Manifest(db with { Alias = "db-test" }, "tue") with { Domain = "staging", After = ["mon"] }),
        ]);

        var refusal = await Assert.ThrowsAsync<Refusal>(() => BackupSet.ChainInAsync(catalog, "db", null, Attached("production"), Now));

        Assert.Contains("several disks", refusal.Message);
    }

    [Theory]
    [InlineData("main nas", 1, "")]
    [InlineData("main", 9, "mon")]
    [InlineData("nas", 1, "mon")]
    [InlineData("nas", 9, "")]
    public async Task A_moved_and_renamed_disk_gives_up_its_name_unless_two_pools_may_have_it(string attached, int days, string expected)
    {
        var app = Disk(1, "app");
        var catalog = new BackupCatalog(
        [
            Stored(Manifest(app, "mon", hoursAgo: 24 * days) with { Domain = "main" }),
            Stored(Manifest(app with { Alias = "app-old" }, "tue", hoursAgo: 0) with { Domain = "nas", After = ["mon"] }),
        ]);

        var found = await Attached(attached.Split(' ')).NamedInOtherPoolAsync(catalog, "app");

        Assert.Equal(expected, string.Concat(found.Select(one => one.Manifest.Checkpoint)));
    }

    [Fact]
    public async Task No_kind_of_restore_takes_the_backup_of_the_copy_unless_it_is_selected()
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(guest);
        await world.BackUpAsync(world.Nightly("drill"));
        AttributeToAnotherPool(world, "drill");
        var origins = BackupOrigins.Of(new TestCommand(world.Nodes).Context, () => Task.FromResult<RestoreTarget?>(null));

        Func<Task>[] restores =
        [
            () => BackupSet.ChainInAsync(world.Catalog, "vm-0", null, origins, DateTimeOffset.UtcNow),
            () => world.RestoreAsync("vm", "copy"), () => world.RollBackAsync("vm"),
        ];
        foreach (var restore in restores)
        {
            Assert.Matches("--checkpoint mon [^)]*, attached here", (await Assert.ThrowsAsync<Refusal>(restore)).Message);
        }

        await world.RollBackAsync("vm", "mon");
        await world.AssertReadsAsync("vm", 1, 1);
    }

    [Fact]
    public async Task A_renamed_copy_cannot_share_a_checkpoint_with_the_original()
    {
        await using var world = await BackupWorld.StartAsync();
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        AttributeToAnotherPool(world, "mon");
        await world.Nodes[0].AskAsync(new VolumeChange.Rename("test") { Volume = "vm-0" });

        Assert.NotEmpty((await world.TryBackUpAsync(world.Manual("mon", "vm"))).Failures);

        Assert.Equal("vm-0", Assert.Single(world.Catalog.All).Manifest.Alias);
    }

    [Fact]
    public async Task The_archive_of_a_guest_with_other_disks_is_not_replaced()
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var before = await File.ReadAllBytesAsync(world.Catalog.ArchiveFiles.Single(), TestContext.Current.CancellationToken);
        await world.DeleteAsync(guest);
        await world.RestoreAsync("vm", copy: null);

        Assert.NotEmpty((await world.TryBackUpAsync(world.Manual("mon", "vm"))).Failures);

        Assert.Equal(before, await File.ReadAllBytesAsync(world.Catalog.ArchiveFiles.Single(), TestContext.Current.CancellationToken));
    }

    static void AttributeToAnotherPool(BackupWorld world, string checkpoint)
    {
        foreach (var backup in world.Catalog.All.Where(one => one.Manifest.Checkpoint == checkpoint))
        {
            var path = BackupManifest.PathOf(backup.File);
            File.Delete(path);
            (backup.Manifest with { Domain = $"{Guid.AllBitsSet}" }).Write(path);
        }
    }
}
