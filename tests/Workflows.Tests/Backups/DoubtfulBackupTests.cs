using System.Text.Json;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class DoubtfulBackupTests
{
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
    public async Task A_disk_that_the_pool_shows_as_renamed_is_restored_without_a_warning()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "former", backup => backup);

        await world.RestoreAsync("vm", "copy");

        await world.AssertReadsAsync("copy", 1, 1);
        Assert.DoesNotContain(world.Notes, note => note.Contains("another disk"));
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
    public async Task The_backup_of_a_branch_does_not_replace_a_disk_even_from_a_chosen_checkpoint()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "vm-0", OfDeletedBranch);

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm", "mon"));

        Assert.Contains("which is another disk. Nothing was restored", refused.Message);
    }

    [Fact]
    public async Task The_backup_of_a_branch_is_left_out_for_a_read_only_disk_that_exists()
    {
        await using var world = await BackupWorld.StartAsync();
        await BackUpAsEarlierReleaseAsync(world, "vm-0", OfDeletedBranch, readOnly: true);

        var source = await GuestSource.FindAsync(new TestCommand(world.Nodes).Context, world.Backups, "vm", null, null);

        Assert.Empty(source.Archive.Disks);
    }

    static BackupManifest OfDeletedBranch(BackupManifest backup) => backup with { Alias = "trial", Volume = $"{Guid.AllBitsSet}" };

    /// <param name="alias">The name that the archive's definition has for the disk 'vm-0'.</param>
    static async Task BackUpAsEarlierReleaseAsync(
        BackupWorld world, string alias, Func<BackupManifest, BackupManifest> change, bool readOnly = false)
    {
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var (file, manifest) = Assert.Single(world.Catalog.All);
        var json = JsonSerializer.Serialize(change(manifest with { Disk = null }), WireJson.Options);
        await File.WriteAllTextAsync(BackupManifest.PathOf(file), json);
        var stored = Assert.Single(GuestArchives.In(world.Catalog));
        var archive = GuestArchives.Read(world.Backups, stored.File);
        var source = archive.Definition.Disks[0].Element.Element("source")!;
        source.SetAttributeValue("alias", alias);
        source.AddAfterSelf(readOnly ? new XElement("readonly") : null);
        GuestArchives.Write(stored.Folder, archive);
    }
}
