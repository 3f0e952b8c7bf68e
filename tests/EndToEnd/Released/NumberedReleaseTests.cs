using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Libvirt;

namespace OvirtSpm.EndToEnd.Released;

/// What the releases from 1.1.0 on wrote in addition: protection, subclusters, compressed backups and a registered guest.
public abstract class NumberedReleaseTests(string release) : ReleasedDataTests(release)
{
    [Theory]
    [InlineData("lun")]
    [InlineData("file")]
    [Trait("suite", "formats")]
    public async Task A_protected_disk_stays_protected_and_one_with_subclusters_is_read(string kind)
    {
        var domain = await SharedAsync(kind);
        var deletion = await CliSpm.RunAsync("volume", "delete", "db", "--domain", domain);
        Assert.Contains("protected", deletion.Error, StringComparison.Ordinal);
        Assert.Equal("17 34 51", await ContentAsync(domain, "db"));
        Assert.Equal("17 0 0", await ContentAsync(domain, "sub"));
        Assert.Equal("17 0 0", await ContentAsync(domain, "vm-100-disk-0.qcow2"));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task A_compressed_automatic_backup_is_restored()
    {
        using var lun = await CliLun.WithDomainAsync();
        await SpmAsync(lun.Path, "volume", "restore", $"{await UnpackAsync("backups")}/nightly-lun", "--disk", "db", "--alias", "back");
        Assert.Equal("17 34 51", await ContentAsync(lun.Path, "back"));
    }

    [Fact]
    [Trait("suite", "libvirt")]
    public async Task A_registered_guest_starts_and_is_restored_with_its_variables_and_its_disk()
    {
        await using var pool = await LibvirtPool.StartBareAsync("file");
        var host = pool.A;
        await host.DoAsync($"""
            tar -C {pool.Folder} -xf {Fixture("guest.tar.xz")}
            chmod -R a+rX {pool.Folder}/pool
            truncate -s 128K /var/lib/code.fd
            """);
        await host.StartAsync(hostId: 2);
        // The guest's serial port is a pseudoterminal.
        await host.DoAsync("mount -t devpts -o ptmxmode=666 none /dev/pts");

        await host.DoAsync($"spm guest start web; spm guest restore {pool.Folder}/backup web --name copy; spm guest start copy");

        foreach (var guest in (string[])["web", "copy"])
        {
            var variables = await host.DoAsync($"virsh dumpxml {guest} | sed -n 's,.*<nvram[^>]*>\\(.*\\)</nvram>,\\1,p'");
            Assert.Equal("released variables", await host.DoAsync($"head -c 18 {variables}"));
            const string Read = "qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend \"read -P 34 1M 512\"";
            await host.DoAsync($"virsh qemu-monitor-command {guest} --hmp '{Read}'; virsh destroy {guest}");
            var log = await host.DoAsync($"cat /var/log/libvirt/qemu/{guest}.log");
            Assert.Contains("read 512/512", log, StringComparison.Ordinal);
            Assert.DoesNotContain("verification failed", log, StringComparison.Ordinal);
        }
    }
}
