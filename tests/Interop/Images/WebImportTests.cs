using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Interop.Cli;
using OvirtSpm.Interop.Live;
using OvirtSpm.Interop.Nbd;
using OvirtSpm.SpmNode.Imports;

namespace OvirtSpm.Interop.Images;

public sealed class WebImportTests
{
    const string Images = """
        seq 300000 >disk; truncate -s 8M disk
        for format in qcow2 vmdk; do qemu-img convert -O $format disk d.$format; done
        xz -0k d.qcow2; gzip -1k disk d.vmdk; zstd -q disk; sha256sum d* >SHA256SUMS; sha512sum --tag d* >CHECKSUM
        head -c 50000 disk.gz >cut.gz; { cat d.qcow2; head -c 300M /dev/zero; } | zstd -1 >bomb.zst
        echo '<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:o="http://schemas.dmtf.org/ovf/envelope/1"><References>
            <File o:id="a" o:href="d.vmdk.gz" o:compression="gzip"/><File o:id="b" o:href="d.qcow2"/></References><DiskSection>
            <Disk o:fileRef="a" o:format="http://www.vmware.com/interfaces/specifications/vmdk.html#sparse"/><Disk o:fileRef="b"/>
            </DiskSection></Envelope>' | iconv -t UTF-16 >vm.ovf
        sha1sum --tag d.vmdk.gz disk | sed s/disk/d.qcow2/ >vm.mf
        tar cf vm.ova d.qcow2 vm.ovf vm.mf d.vmdk.gz; head -c -50000 vm.ova >cut.ova
        """;

    [Theory]
    [InlineData("# *./my disk.img\r\n", "utf-16")]
    [InlineData("-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\nSHA256 (my disk.img) = #\n", "utf-8")]
    [InlineData("SHA2-256(my disk.img)= #", "ascii")]
    [InlineData(" #\n", "utf-8")]
    public async Task Checksum_files_are_read_as_tools_and_editors_write_them(string text, string encoding)
    {
        var coder = Encoding.GetEncoding(encoding);
        using var list = new MemoryStream([.. coder.Preamble, .. coder.GetBytes(text.Replace("#", new string('A', 64)))]);
        Assert.Equal(new string('a', 64), (await Checksum.FindAsync(list, "my disk.img", default))?.Hex);
    }

    [Fact]
    [Trait("suite", "guests")]
    public async Task Images_arrive_whole_over_broken_connections_and_bad_ones_leave_nothing()
    {
        await using var pool = await LivePool.StartAsync("block", 1, ioTimeout: 3);
        var folder = Directory.CreateDirectory(pool.Cluster.Run.At("web")).FullName;
        await NbdTool.RunAsync("bash", "-ec", $"cd {folder}\n{Images}");
        using var server = new ImageServer(folder);
        var web = server.Url;

        foreach (var (source, words) in new[]
        {
            ($"{web}/ranges/disk.gz --format raw --checksum SHA256:{new string('0', 64)}", "was expected"),
            ($"{web}/ranges/disk --format raw --checksum sha256:abc", "64 hex digits"),
            ($"{web}/ranges/cut.gz --format raw --checksum {folder}/CHECKSUM", "checksum for 'cut.gz'"),
            ($"{web}/ranges/cut.gz --format raw", "truncated or damaged"),
            ($"{web}/changed/disk --format raw", "changed on the server"),
            ($"{web}/endless/disk --format raw", "does not report the length"),
            ($"{web}/html/disk --format raw", "is a web page"),
            ($"{web.Replace("//", "//me:secret@")}/ranges/none?secret --format raw", $"{web}/ranges/none cannot be downloaded"),
            ($"{web}/ranges/bomb.zst --format qcow2", "stated size, 8 MiB"),
            ($"{folder}/d.qcow2.xz --format raw", "--format qcow2"),
            ($"{folder}/vm.ova --format ova", "1 (d.vmdk.gz), 2 (d.qcow2)"),
            ($"{folder}/vm.ova --format ova --disk 2", "was expected"),
            ($"{folder}/cut.ova --format ova --disk 1", "truncated"),
            ($"{folder}/disk --format ova", "cannot be read as an OVA"),
        })
        {
            await pool.RefusedAsync($"volume import {source}", words);
        }
        Assert.Empty(await pool.SpmAsync<VolumeReply[]>("volume list"));

        foreach (var command in new[]
        {
            $"template add {web}/moved/d.qcow2.xz --format qcow2 --checksum {web}/moved/SHA256SUMS",
            $"volume import {web}/plain/disk.zst --format raw --checksum {folder}/CHECKSUM",
            $"volume import {web}/ranges/vm.ova --format ova --disk 1",
        })
        {
            var volume = await pool.SpmAsync<VolumeReply>(command);
            Assert.Equal(command.StartsWith("template", StringComparison.Ordinal), volume.Role == "template");
            await pool.SpmAsync($"volume export {volume.Volume} {folder}/back --format raw --force");
            await NbdTool.RunAsync("cmp", $"{folder}/disk", $"{folder}/back");
        }
        Assert.Contains("d.qcow2.xz", server.Resumed);

        // Only the proxy has the file.
        var temporary = Directory.CreateDirectory(pool.Cluster.Run.At("t")).FullName;
        using var empty = new ImageServer(temporary);
        using var proxied = CliSpm.Start(
            new Dictionary<string, string> { ["http_proxy"] = web, ["no_proxy"] = "", ["NO_PROXY"] = "", ["TMPDIR"] = temporary },
            ["volume", "import", $"{empty.Url}/ranges/disk.gz", "--format", "raw", "--url", pool.Host.Url]);
        await proxied.WaitForExitAsync();
        Assert.Equal((0, ""), (proxied.ExitCode, await proxied.StandardError.ReadToEndAsync()));
        Assert.Empty(Directory.GetDirectories(temporary));
    }
}
