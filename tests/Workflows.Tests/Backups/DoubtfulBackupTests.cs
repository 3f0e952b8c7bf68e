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

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_backup_of_a_branch_with_another_name_is_restored_only_from_a_chosen_checkpoint(bool readOnly)
    {
        await using var world = await BackupWorld.StartAsync();
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var stored = Assert.Single(GuestArchives.In(world.Catalog));
        var archive = GuestArchives.Read(world.Backups, stored.File);
        var source = archive.Definition.Disks[0].Element.Element("source")!;
        source.SetAttributeValue("alias", "trial");
        source.SetAttributeValue("branch", "yes");
        source.AddAfterSelf(readOnly ? new XElement("readonly") : null);
        GuestArchives.Write(stored.Folder, archive);
        var command = new TestCommand(world.Nodes);

        var refused = await Assert.ThrowsAsync<Refusal>(() => GuestSource.FindAsync(command.Context, world.Backups, "vm", null, null));
        await (await GuestSource.FindAsync(command.Context, world.Backups, "vm", "mon", null)).VerifyAsync();

        Assert.Contains("'--checkpoint mon'", refused.Message);
        Assert.Contains(command.Notes, note => note.Contains("the content of another disk"));
    }
}
