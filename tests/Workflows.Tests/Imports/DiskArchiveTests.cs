using System.Formats.Tar;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Workflows.Tests.Imports;

public sealed class DiskArchiveTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-tar-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public async Task A_member_is_selected_by_a_name_outside_ASCII()
    {
        var archive = $"{root}/disk.tar";
        await using (var tar = new TarWriter(File.Create(archive)))
        {
            await tar.WriteEntryAsync(new PaxTarEntry(TarEntryType.RegularFile, "Größe.img") { DataStream = new MemoryStream([7]) });
        }

        await new DiskArchive(archive, archive, "Größe.img", new Progress<double>(), default).ExtractAsync($"{root}/disk", 1 << 20);

        Assert.Equal([7], await File.ReadAllBytesAsync($"{root}/disk"));
    }

    [Theory]
    [InlineData(TarEntryType.RegularFile, "disk.img")]
    [InlineData(TarEntryType.HardLink, "./disk.img")]
    [InlineData(TarEntryType.SymbolicLink, "disk.img")]
    public async Task A_later_version_of_the_disk_is_noticed_whatever_its_type(TarEntryType type, string name)
    {
        var (archive, later) = ($"{root}/disk.tar", new UstarTarEntry(type, name));
        if (type is TarEntryType.HardLink or TarEntryType.SymbolicLink)
        {
            later.LinkName = "new.img";
        }
        await using (var tar = new TarWriter(File.Create(archive)))
        {
            await tar.WriteEntryAsync(new UstarTarEntry(TarEntryType.RegularFile, "disk.img") { DataStream = new MemoryStream([1]) });
            await tar.WriteEntryAsync(later);
        }

        var refusal = await Assert.ThrowsAsync<Refusal>(() =>
            new DiskArchive(archive, archive, "1", new Progress<double>(), default).ExtractAsync($"{root}/disk", 1 << 20));

        Assert.Contains("several versions", refusal.Message);
    }
}
