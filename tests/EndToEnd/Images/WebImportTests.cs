using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.EndToEnd.Images;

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
        bzip2 -1k disk; echo notes >README; zip -q disk.zip README disk; zip -q0 bad.zip disk; tar cf two.tar disk d.qcow2
        printf X | dd of=bad.zip bs=1 seek=5000 conv=notrunc status=none
        cp disk 'dïsk [1].raw'; tar cS README dï* | xz -0 >disk.tar.xz; tar c disk | head -c 1M >cut.tar
        for type in gz bz2; do cat disk.$type disk >trailer.$type; done; sha256sum trailer.gz | sed s/trailer/build7/ >ONE
        cp disk.gz encoded; sha256sum <disk >DECODED; printf '\n <Html>' >page; printf 'VMA\0' | gzip >vma.gz
        printf '# Disk DescriptorFile\nparentCID=0badcafe\n' >delta.vmdk
        ovf() { echo "<Envelope><File id='f' $1/><Disk ${2:-fileRef='f'}/></Envelope>"; }
        split -b 3M -d -a 9 disk 'c d.'; ovf "href='c%20d' chunkSize='3145728' size='8388608'" >c.ovf; sha256sum --tag 'c d'* >c.mf
        tar czf chunks.ova c.ovf c.mf 'c d'*; tar cf short.ova c.ovf 'c d'*[01]
        cp disk 'e f'; ovf "href='e%20f'" >e.ovf; sha256sum --tag 'e f' >e.mf; echo >>'e f'; tar cSf sparse.ova -H pax e.ovf 'e f'
        mkdir -p images/i master/vms/v; cp d.qcow2 images/i/f; ovf "href='../disk'" >images/up.ovf
        ovf "href='i/f'" "fileRef='i/f' volume-format='COW'" >master/vms/v/v.ovf; tar cf ovirt.ova images/i master
        """;

    [Theory]
    [InlineData("# *./my disk.img\r\n", "utf-16")]
    [InlineData("-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\nSHA256 (my disk.img) = #\n", "utf-8")]
    [InlineData("SHA2-256(my disk.img)= #", "ascii")]
    [InlineData(" #\n", "utf-8")]
    [InlineData("!  ./gtk/my disk.img\n#  ./net/my disk.img\n!  ./my disk.img", "utf-8")]
    [InlineData("; BLAKE2S HASH\n!  my disk.img\n; SHA256 HASH\n#  my disk.img", "utf-8")]
    [InlineData("SHA256(My%20Disk.img)= #", "utf-8")]
    public async Task Checksum_files_are_read_as_tools_and_editors_write_them(string text, string encoding)
    {
        text = text.Replace("#", new string('A', 64)).Replace("!", new string('b', 64)).Replace(';', '#');
        var coder = Encoding.GetEncoding(encoding);
        using var list = new MemoryStream([.. coder.Preamble, .. coder.GetBytes(text)]);
        Assert.Equal(new string('a', 64), (await Checksum.FindAsync(list, "/pub/net/my disk.img", default))?.Hex);
    }

    [Theory]
    [InlineData("*", "a.test", true)]
    [InlineData("other, lan.test", "a.LAN.test", true)]
    [InlineData("lan.test", "plan.test", false)]
    [InlineData("*.lan.test:8080", "a.lan.test:8080", true)]
    [InlineData("127.0.0.0/24", "127.0.0.9", true)]
    [InlineData("127.0.0.0/24", "127.0.1.9", false)]
    [InlineData("::1", "[::1]", true)]
    public void No_proxy_takes_wildcards_domains_and_networks(string list, string host, bool isBypassed) =>
        Assert.Equal(isBypassed, new ProxyRules(new System.Net.WebProxy("http://proxy.test"), list).IsBypassed(new Uri($"http://{host}")));

    [Fact]
    public void A_message_loses_the_password_of_a_proxy() =>
        Assert.Equal("proxy 'http://proxy.test/' failed", WebDownload.Redact("proxy 'http://me:p@ss w@proxy.test/' failed"));

    [Fact(Explicit = true)]
    [Trait("suite", "guests")]
    public async Task Images_arrive_whole_over_broken_connections_and_bad_ones_leave_nothing()
    {
        await using var pool = await LivePool.StartAsync("block", 1, ioTimeout: 3);
        var folder = Directory.CreateDirectory(pool.Cluster.Run.At("web")).FullName;
        await NbdTool.RunAsync("bash", "-ec", $"cd {folder}\n{Images}");
        using var server = new ImageServer(folder);
        var web = server.Url;
        using var other = new ImageServer(folder) { Login = web };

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
            ($"{folder}/bad.zip --format raw", "does not match its CRC"),
            ($"{folder}/two.tar --format raw", "1 (disk, 8 MiB), 2 (d.qcow2"),
            ($"{folder}/cut.tar --format raw", "truncated"),
            ($"{folder}/trailer.gz --format raw", "Specify --checksum"),
            ($"{folder}/trailer.bz2 --format raw", "Specify --checksum"),
            ($"{folder}/trailer.gz --format raw --checksum {folder}/DECODED", "was expected"),
            ($"{folder}/disk --format raw --checksum {folder}/ONE", "was expected"),
            ($"{web}/gzip/encoded --format raw --checksum {folder}/ONE", "was expected"),
            ($"{web}/br/disk --format raw", "Content-Encoding 'br'"),
            ($"{other.Url.Replace("//", "//me:secret@")}/login/disk --format raw", "401"),
            ($"{web.Replace("http://", "ftp://me:secret@")}/disk --format raw", "spm: ftp://127."),
            ($"{web}/ranges/page --format raw", "a web page"),
            ($"{folder}/vma.gz --format raw", "Proxmox"),
            ($"{folder}/delta.vmdk --format vmdk", "Consolidate"),
            ($"{folder}/short.ova --format ova", "a chunk of its disk"),
            ($"{folder}/e.ovf --format ova", "was expected"),
            ($"{folder}/sparse.ova --format ova", "tar -xf"),
            ($"{folder}/images/up.ovf --format ova", "is missing"),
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
            $"volume import {web.Replace("//", "//me:secret@")}/login/disk.bz2 --format raw",
            $"volume import {web}/gzip/encoded --format raw --checksum {folder}/DECODED",
            $"volume import {web}/gzip/trailer.gz --format raw --checksum {folder}/ONE",
            $"volume import {web}/ranges/disk.tar.xz --format raw",
            $"volume import {folder}/disk.zip --format raw",
            $"volume import {folder}/two.tar --format qcow2 --disk 2",
            $"volume import {folder}/chunks.ova --format ova",
            $"volume import {folder}/ovirt.ova --format ova",
            $"volume import {folder}/master/vms/v/v.ovf --format ova",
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
