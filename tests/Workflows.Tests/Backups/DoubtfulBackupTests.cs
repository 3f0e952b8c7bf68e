using System.Text.Json;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class DoubtfulBackupTests
{
    const string Branch = "b0000000-0000-0000-0000-000000000001";

    /// <param name="source">The attributes in the definition. The backup is of 'db'.</param>
    [Theory]
    [InlineData("alias='db' branch='yes'", false, false)]
    [InlineData("alias='trial' branch='yes'", false, true)]
    [InlineData("alias='trial' branch='yes'", true, true)]
    [InlineData("alias='trial' branch='yes' disk='ffffffff-ffff-ffff-ffff-ffffffffffff'", true, true)]
    [InlineData("alias='former'", false, true)]
    [InlineData("alias='former'", true, false)]
    public void A_backup_under_another_name_is_doubtful_unless_its_id_proves_the_disk(string source, bool hasId, bool isDoubtful)
    {
        var db = Samples.Disk(1, "db");
        var disk = new DomainDisk(XElement.Parse($"<disk><source image='{db.Image}' {source}/><target dev='vda'/></disk>"));
        var backup = Samples.Manifest(db, "a") with { Disk = hasId ? db.Image : null };

        Assert.Equal(isDoubtful, DoubtfulBackup.MayBeOfOtherDisk(backup, disk));
    }

    [Fact]
    public async Task A_renamed_disk_needs_no_checkpoint_while_its_guest_has_it()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "former", backup => backup);

        await world.RestoreAsync("vm", "copy");

        await world.AssertReadsAsync("copy", 1, 1);
        world.Guests.RemoveAt(0);
        await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", "second"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Without_its_pool_a_backup_with_another_name_is_restored_only_from_a_chosen_checkpoint(bool readOnly)
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "former", backup => backup, readOnly);
        await world.DeleteAsync(world.Guests[0]);
        var command = new TestCommand(world.Nodes);

        var refused = await Assert.ThrowsAsync<Refusal>(() => GuestSource.FindAsync(command.Context, world.Backups, "vm", null, null));
        var source = await GuestSource.FindAsync(command.Context, world.Backups, "vm", "mon", null);

        Assert.Contains("'--checkpoint mon'", refused.Message);
        Assert.Single(source.Archive.Disks);
        Assert.Contains(command.Notes, note => note.Contains("the content of another disk"));
    }

    [Fact]
    public async Task A_backup_whose_volume_is_gone_stays_restorable_from_a_chosen_checkpoint()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "vm-0", backup => backup with { Alias = "former", Volume = Branch });

        await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", "copy"));
        await world.RestoreAsync("vm", "copy", "mon");

        await world.AssertReadsAsync("copy", 1, 1);
    }

    [Fact]
    public async Task The_backup_of_a_branch_does_not_replace_a_disk_even_from_a_chosen_checkpoint()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpBranchAsync(world, readOnly: false);

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm", "mon"));

        Assert.Contains("which is another disk. Nothing was restored", refused.Message);
    }

    [Fact]
    public async Task The_backup_of_a_branch_is_not_restored_unasked_for_a_read_only_disk()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpBranchAsync(world, readOnly: true);

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", "copy"));

        Assert.Contains("has the backup of 'trial'", refused.Message);
    }

    [Fact]
    public async Task An_archive_that_lists_the_backup_from_before_a_rename_does_not_restore_it_unasked()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "former", backup => backup with { Alias = "former", Volume = Branch });
        var outdated = ArchiveFolder.Read(world.Backups, Assert.Single(world.Catalog.ArchiveFiles));
        await world.WriteAsync(world.Guests[0]);
        await world.BackUpAsync(world.Nightly("tue"));
        var newer = world.Catalog.All.Single(one => one.Manifest.Checkpoint == "tue");
        await StoreAsync(newer.File, newer.Manifest with { Disk = null, Taken = newer.Manifest.Taken.AddDays(1) });
        ArchiveFolder.Write(newer.Folder, outdated);

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", "copy"));
        await world.RestoreAsync("vm", "copy", "tue");

        await world.AssertReadsAsync("copy", 1, 1);
        Assert.Contains(world.Notes, note => note.Contains("Its disks are older"));
        Assert.Contains("--disk vm-0 --checkpoint tue", refused.Message);
    }

    [Fact]
    public async Task A_new_archive_lists_the_newest_backup_of_a_disk_although_that_has_another_name()
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0, 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(guest);
        await world.BackUpAsync(world.Manual("tue", null, "vm-1"));
        var (file, newer) = world.Catalog.All.Single(one => one.Manifest.Checkpoint == "tue");
        await StoreAsync(file, newer with { Alias = "renamed", Series = "second", Taken = newer.Taken.AddDays(1) });
        // The model's definitions have no aliases, so this gives the older backup the recorded name.
        var older = world.Catalog.All.Single(one => one.Manifest.Alias == "vm-1");
        await StoreAsync(older.File, older.Manifest with { Alias = null });

        await world.BackUpAsync(world.Manual("wed", null, "vm-0"));

        var archive = ArchiveFolder.In(world.Catalog).Single(one => one.Checkpoint == "wed");
        Assert.Equal(["wed", "tue"], archive.Disks.Select(disk => disk.Checkpoint));
    }

    static Task StoreAsync(string file, BackupManifest manifest) =>
        File.WriteAllTextAsync(BackupManifest.PathOf(file), JsonSerializer.Serialize(manifest, WireJson.Options));

    static async Task BackUpBranchAsync(BackupWorld world, bool readOnly)
    {
        await BackUpAsEarlierReleaseAsync(world, "vm-0", backup => backup with { Alias = "trial", Volume = Branch }, readOnly);
        var top = await world.Nodes[0].AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "vm-0" });
        await world.Nodes[0].AskAsync(new CreateVolumeRequest(Branch, null, 0, "cow", "trial", Parent: top.Parent));
    }

    /// <param name="alias">The name that the archive's definition has for the disk 'vm-0'.</param>
    static async Task BackUpAsEarlierReleaseAsync(
        BackupWorld world, string alias, Func<BackupManifest, BackupManifest> change, bool readOnly = false)
    {
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var (file, manifest) = Assert.Single(world.Catalog.All);
        await StoreAsync(file, change(manifest with { Disk = null }));
        var stored = Assert.Single(ArchiveFolder.In(world.Catalog));
        var archive = ArchiveFolder.Read(world.Backups, stored.File);
        var source = archive.Definition.Disks[0].Element.Element("source")!;
        source.SetAttributeValue("alias", alias);
        source.AddAfterSelf(readOnly ? new XElement("readonly") : null);
        ArchiveFolder.Write(stored.Folder, archive);
    }
}
