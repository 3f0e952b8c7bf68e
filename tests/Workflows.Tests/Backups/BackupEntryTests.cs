using System.Runtime.InteropServices;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Links, special files and unusual names in a backup directory.</summary>
public sealed class BackupEntryTests : IDisposable
{
    const string Image = "01234567-0000-4000-8000-000000000000", Name = "db-01234567";

    readonly string root = Directory.CreateTempSubdirectory("spm-entries-").FullName;

    string Backups => Path.Combine(root, "backups");

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public void A_checkpoint_whose_name_begins_with_a_dot_is_listed()
    {
        Write($"{Backups}/.pre-upgrade");
        Assert.Equal(".pre-upgrade", Assert.Single(Catalog().All).Manifest.Checkpoint);
    }

    [Theory]
    [InlineData("monday", "monday.bak")]
    [InlineData("monday.bak", "monday")]
    public async Task An_incomplete_copy_of_a_checkpoint_does_not_block_the_other(string intact, string incomplete)
    {
        Write($"{Backups}/monday");
        Tool.Run("cp", "-a", $"{Backups}/monday", $"{Backups}/monday.bak");
        File.Delete($"{Backups}/{incomplete}/{Name}.qcow2");

        var chain = await BackupSet.ChainInAsync(Catalog(), "db", null, Samples.Attached(), default);

        Assert.Equal($"{Backups}/{intact}/{Name}.qcow2", Assert.Single(chain));
    }

    [Fact]
    public void An_increment_whose_manifest_has_lost_its_base_is_unreadable()
    {
        Write($"{Backups}/tuesday", since: "monday");

        Assert.Empty(Catalog().All);
        Assert.Single(Catalog().Unreadable);
    }

    [Fact]
    public async Task A_folder_that_the_user_may_not_read_keeps_an_older_backup_from_passing_as_the_newest()
    {
        Write($"{Backups}/monday");
        string[] denied = [$"{Backups}/_tuesday", $"{Backups}/lost+found"];
        Array.ForEach(denied, folder => Directory.CreateDirectory(folder, UnixFileMode.None));
        Tool.Run("chmod", "-R", "a+rX", $"{Backups}/monday");
        Tool.Run("chmod", "a+rx", root, Backups);

        // Root may read everything. This changes only the thread's user, and has no effect for others.
        var former = setfsuid(65534);
        var catalog = Catalog();
        _ = setfsuid(former);
        Array.ForEach(denied, Directory.Delete);

        Assert.Equal(denied[0], Assert.Single(catalog.Unreadable).Key);
        await Assert.ThrowsAsync<Refusal>(() => BackupSet.ChainInAsync(catalog, "db", null, Samples.Attached(), default));
        Assert.Single(await BackupSet.ChainInAsync(catalog, "db", "monday", Samples.Attached(), default));
    }

    [Fact]
    public void A_broken_link_is_reported_unless_it_led_to_a_checkpoint_of_the_same_directory()
    {
        Write($"{Backups}/monday");
        File.CreateSymbolicLink($"{Backups}/latest", "sunday");
        File.CreateSymbolicLink($"{Backups}/tuesday", $"{root}/unmounted/tuesday");

        Assert.Equal($"{Backups}/tuesday", Assert.Single(Catalog().Unreadable).Key);
    }

    [Fact]
    public void Pruning_spares_what_is_older_than_a_backup_whose_manifest_is_damaged()
    {
        foreach (var (day, checkpoint) in "mon manual wed thu".Split(' ').Index())
        {
            Write($"{Backups}/{checkpoint}", number: day + 1);
            File.SetLastWriteTimeUtc($"{Backups}/{checkpoint}/{Name}.qcow2", DateTime.UnixEpoch.AddDays(day));
        }
        File.WriteAllText($"{Backups}/manual/{Name}.json", "{");
        var catalog = Catalog();

        var plan = RetentionPlan.For(catalog, catalog.All[0].Disk, [], keep: 1, new HashSet<string>(), default);

        Assert.Equal("wed", Assert.Single(plan.Unneeded).Manifest.Checkpoint);
    }

    [Fact]
    public void A_link_to_a_checkpoint_of_the_same_directory_is_ignored()
    {
        Write($"{Backups}/monday");
        Directory.CreateSymbolicLink($"{Backups}/latest", "monday");

        Assert.Equal("monday", Assert.Single(Catalog().All).Manifest.Checkpoint);
        Assert.Empty(Catalog().Unreadable);
    }

    [Fact]
    public async Task Special_files_and_links_that_others_may_have_placed_are_reported_and_never_read()
    {
        Write($"{root}/outside");
        foreach (var checkpoint in new[] { "manifest", "data", "fifo" })
        {
            Write($"{Backups}/{checkpoint}");
            File.Delete($"{Backups}/{checkpoint}/{Name}.{(checkpoint == "data" ? "qcow2" : "json")}");
        }
        File.CreateSymbolicLink($"{Backups}/manifest/{Name}.json", $"{root}/outside/{Name}.json");
        File.CreateSymbolicLink($"{Backups}/data/{Name}.qcow2", $"{root}/outside/{Name}.qcow2");
        Directory.CreateSymbolicLink($"{Backups}/folder", $"{root}/outside");
        await HostTool.RunAsync("coreutils", "mkfifo", $"{Backups}/fifo/{Name}.json");
        Tool.Run("chmod", "g+w", Backups, $"{Backups}/manifest", $"{Backups}/data");

        var catalog = await Task.Run(Catalog).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.Contains("symbolic link", catalog.ProblemOf(Assert.Single(catalog.All)), StringComparison.Ordinal);
        Assert.Contains("symbolic link", catalog.Unreadable[$"{Backups}/manifest/{Name}.qcow2"], StringComparison.Ordinal);
        Assert.Contains("symbolic link", catalog.Unreadable[$"{Backups}/folder/{Name}.qcow2"], StringComparison.Ordinal);
        Assert.Contains("not a regular file", catalog.Unreadable[$"{Backups}/fifo/{Name}.qcow2"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(".locks", "")]
    [InlineData($".locks/{Image}", "created")]
    public void A_lock_creates_nothing_through_a_link(string link, string target)
    {
        var outside = Directory.CreateDirectory($"{root}/outside").FullName;
        Directory.CreateDirectory(Path.GetDirectoryName($"{Backups}/{link}")!);
        File.CreateSymbolicLink($"{Backups}/{link}", Path.Combine(outside, target));
        Assert.Throws<Refusal>(() => BackupDirectory.Lock(Backups, Image));
        Assert.Empty(Directory.GetFileSystemEntries(outside));
    }

    [Fact]
    public void A_lock_excludes_that_of_an_earlier_release()
    {
        BackupDirectory.Lock(Backups, Image).Dispose();
        using var earlier = new FileStream($"{Backups}/.locks/{Image}", FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        Assert.Equal(RefusalCode.Conflict, Assert.Throws<Refusal>(() => BackupDirectory.Lock(Backups, Image)).Code);
    }

    [DllImport("libc")]
    static extern int setfsuid(int user);

    static void Write(string folder, string? since = null, int? number = null)
    {
        var checkpoint = Directory.CreateDirectory(folder).Name;
        File.WriteAllText($"{folder}/{Name}.qcow2", "data");
        new BackupManifest(BackupManifest.Current, checkpoint, checkpoint, null, since, Image, "db", 4, default, "") { Number = number }
            .Write($"{folder}/{Name}.json");
    }

    BackupCatalog Catalog() => new(Backups, PlainFile.OpenImage);
}
