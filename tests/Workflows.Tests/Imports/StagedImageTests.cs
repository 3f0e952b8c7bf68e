using System.IO.Compression;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Workflows.Tests.Imports;

public sealed class StagedImageTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-staged-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData("disk.img.xz")]
    [InlineData("disk.ZIP")]
    [InlineData("disk.z01")]
    [InlineData("disk.zip.002")]
    [InlineData("disk.raw.gz.01")]
    [InlineData("disk.raw.xz.part-ab")]
    [InlineData("disk.tgz.ab")]
    [InlineData("disk.tar.part-ab")]
    [InlineData("disk.raw.gzaab")]
    [InlineData("disk.tar")]
    [InlineData("disk.lzma")]
    public async Task A_file_that_is_named_like_a_packed_one_is_not_taken_for_a_raw_disk(string name)
    {
        await File.WriteAllTextAsync($"{root}/{name}", "Not Found\n", TestContext.Current.CancellationToken);
        Assert.Contains("is named like a packed file", await RefusalOfAsync(name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_that_is_named_like_a_packed_file_is_not_taken_for_a_raw_disk()
    {
        var folder = Directory.CreateDirectory($"{root}/files").FullName;
        await File.WriteAllTextAsync($"{folder}/disk.lzma", "Not Found\n", TestContext.Current.CancellationToken);
        await ZipFile.CreateFromDirectoryAsync(folder, $"{root}/disk.zip", TestContext.Current.CancellationToken);

        Assert.Matches("'disk.lzma' in .* is named like a packed file", await RefusalOfAsync("disk.zip"));
    }

    [Fact]
    public async Task Neither_the_README_of_an_archive_nor_a_link_is_taken_for_its_disk()
    {
        await using (var zip = new ZipArchive(File.Create($"{root}/disk.zip"), ZipArchiveMode.Create))
        {
            zip.CreateEntry("README");
            zip.CreateEntry("disk.img").ExternalAttributes = 0xA1FF << 16;
        }

        Assert.Contains("Select one with --disk", await RefusalOfAsync("disk.zip"), StringComparison.Ordinal);
    }

    async Task<string> RefusalOfAsync(string name)
    {
        using var image = new StagedImage(new TestCommand().Context, $"{root}/{name}", "raw", sizeBytes: 0, checksum: null, wanted: null);
        return (await Assert.ThrowsAsync<Refusal>(() => image.OpenAsync(TestContext.Current.CancellationToken))).Message;
    }
}
