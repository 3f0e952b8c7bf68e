using System.Formats.Tar;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Guests.Tests;

public sealed class GuestArchiveTests : IDisposable
{
    static readonly GuestArchive archive = new(
        DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid></domain>"), new FirmwareState([new("nvram", [1, 2, 3])]))
    {
        Disks = [new("vda", GuestWorld.Disk, "1", "monday", "db-d15cd15c.qcow2")],
    };

    readonly BackupOrigins noDomains = new(() => Task.FromResult<HashSet<string>>([]));
    readonly string directory = Directory.CreateTempSubdirectory("spm-archives-").FullName;

    public void Dispose() => Directory.Delete(directory, recursive: true);

    [Fact]
    public void An_archive_that_is_changed_or_cut_anywhere_reads_the_same_or_is_refused()
    {
        var tar = archive.Format();
        for (var at = 0; at < tar.Length; at++)
        {
            foreach (var damaged in new[] { tar[..at], [.. tar[..at], (byte)(tar[at] ^ 1), .. tar[(at + 1)..]] })
            {
                var failure = Record.Exception(() => Assert.Equal(Summary(archive), Summary(GuestArchive.Read(damaged))));
                Assert.True(failure is null or Refusal { Code: RefusalCode.Damaged }, $"at {at}: {failure}");
            }
        }
        Assert.Equal(Summary(archive), Summary(GuestArchive.Read(tar)));
    }

    [Fact]
    public void H9_a_member_with_an_unknown_name_is_ignored()
    {
        using var tar = new MemoryStream();
        using (var writer = new TarWriter(tar, leaveOpen: true))
        {
            writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, "tpm/../other") { DataStream = new MemoryStream([1]) });
        }
        Assert.Equal(["nvram"], GuestArchive.Read([.. tar.ToArray()[..1024], .. archive.Format()]).Firmware.Files.Keys);
    }

    [Fact]
    public async Task The_newest_archive_follows_the_order_of_the_backups_and_not_a_wrong_clock()
    {
        Write("monday", number: 1, DateTimeOffset.UnixEpoch.AddYears(90));
        var newest = Write("tuesday", number: 2, DateTimeOffset.UnixEpoch.AddYears(50));
        var catalog = new BackupCatalog(directory, Linux.ImageFile.Open);
        async Task<string> FindAsync(string guest, string? checkpoint) =>
            (await ArchiveFolder.FindAsync(catalog, guest, checkpoint, noDomains)).Stored.File;

        Assert.StartsWith(newest.Folder, await FindAsync("vm", null));
        Assert.EndsWith("monday, tuesday.", (await Assert.ThrowsAsync<Refusal>(() => FindAsync("vm", "friday"))).Message);
        Assert.EndsWith("It has: vm.", (await Assert.ThrowsAsync<Refusal>(() => FindAsync("VM", null))).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_damaged_archive_keeps_an_older_one_from_passing_as_the_newest(bool byUuid)
    {
        Write("monday", number: 1, DateTimeOffset.UnixEpoch);
        File.WriteAllBytes(ArchiveFolder.PathOf(Write("tuesday", number: 2, DateTimeOffset.UnixEpoch).Folder, "vm"), []);
        var (catalog, guest) = (new BackupCatalog(directory, Linux.ImageFile.Open), byUuid ? $"{archive.Definition.Uuid}" : "vm");

        await Assert.ThrowsAsync<Refusal>(() => ArchiveFolder.FindAsync(catalog, guest, null, noDomains));
        Assert.Equal("monday", (await ArchiveFolder.FindAsync(catalog, guest, "monday", noDomains)).Stored.Checkpoint);
    }

    static string Summary(GuestArchive read) =>
        $"{read.Definition.Name} {read.Definition.Uuid} {read.Firmware.Checksum} {string.Concat(read.Disks)}";

    StoredBackup Write(string checkpoint, int number, DateTimeOffset taken)
    {
        var (folder, disk) = (Directory.CreateDirectory($"{directory}/{checkpoint}").FullName, archive.Disks[0] with { Id = $"{number}" });
        var backup = new StoredBackup($"{folder}/{disk.File}",
            new(1, disk.Id, checkpoint, null, null, disk.Image, "db", 1, taken, "") { Number = number, After = [$"{number - 1}"] });
        File.WriteAllText(backup.File, "");
        backup.Manifest.Write(BackupManifest.PathOf(backup.File));
        File.WriteAllBytes(ArchiveFolder.PathOf(folder, "vm"), (archive with { Disks = [disk] }).Format());
        return backup;
    }
}
