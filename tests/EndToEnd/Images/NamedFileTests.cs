using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Qemu;

namespace OvirtSpm.EndToEnd.Images;

/// A guest that took over its QEMU writes a header that names a file of the host. Whoever then exported the disk got that file.
[Trait("suite", "formats")]
public sealed class NamedFileTests
{
    [Fact]
    public async Task A_volume_whose_header_names_a_file_is_not_opened()
    {
        using var files = new CliScratch();
        using var lun = await CliLun.WithDomainAsync();
        (await CliSpm.RunAsync("volume", "create", "--size", "1G", "--alias", "disk", "--lun", lun.Path)).Succeeded();
        var (secret, header) = (Secret(files), files.PathOf("header"));
        await CliTool.RunAsync("qemu-img", "create", "-q", "-f", "qcow2", "-o", $"data_file={secret},data_file_raw=on,preallocation=metadata", header, "1M");
        lun.Write(ImageOffset(lun), File.ReadAllBytes(header));

        foreach (var verb in new[] { new[] { "export", "disk", files.PathOf("out"), "--format", "raw" }, ["create", "--from", "disk"], ["resize", "disk", "2G"], ["reduce", "disk"] })
        {
            (await CliSpm.RunAsync(["volume", .. verb, "--lun", lun.Path])).Refused("refers to an external data file", secret);
        }
        Assert.False(File.Exists(files.PathOf("out")));
        (await CliSpm.RunAsync("volume", "delete", "disk", "--lun", lun.Path)).Succeeded();
        (await CliSpm.RunAsync("domain", "check", "--lun", lun.Path)).Succeeded();
    }

    /// The wall behind the first one: the tools that read images have no rights to files.
    [Fact]
    public async Task The_tools_that_read_images_cannot_read_a_file_of_root()
    {
        Assert.SkipUnless(ToolUser.Options.Length > 0, "needs root and the right to change users");
        using var files = new CliScratch();
        var secret = Secret(files);
        using var place = ScratchDirectory.Create(Path.GetTempPath(), QemuImager.SocketPrefix);
        ToolUser.AdmitTo(place.Path);
        Task<string> CopyAsync(bool makesFiles) => QemuCommand.RunAsync(
            "copying a file", place.Path, ["convert", "-f", "raw", "-O", "raw", secret, "copy"], null,
            TestContext.Current.CancellationToken, createsFiles: makesFiles);

        var refused = await Assert.ThrowsAsync<Refusal>(() => CopyAsync(makesFiles: false));
        Assert.Contains("Permission denied", refused.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(place.At("copy")));
        await CopyAsync(makesFiles: true);
        Assert.True(File.Exists(place.At("copy")));
    }

    static string Secret(CliScratch files)
    {
        var path = files.PathOf("secret");
        File.WriteAllBytes(path, new byte[1 << 20]);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }

    /// <summary>Of the one thin volume that there is.</summary>
    static long ImageOffset(CliLun lun) => Enumerable.Range(0, (int)(new FileInfo(lun.Image).Length / CliLun.Mib)).Select(at => at * CliLun.Mib)
        .Single(at => lun.Read(at, 4) is [(byte)'Q', (byte)'F', (byte)'I', 0xfb]);
}
