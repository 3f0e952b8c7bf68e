using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Libvirt;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>What each release wrote opens whole. The disk 'db' has the bytes 17, 34 and 51 in its first three MiB.</summary>
public sealed class StoredDataTests
{
    const string Oldest = StoredData.Oldest;

    public static TheoryData<string> Releases(string first) => [.. StoredData.ReleasesFrom(first)];

    public static MatrixTheoryData<string, string> Domains(string first) => new(StoredData.ReleasesFrom(first), ["lun", "file"]);

    [Theory]
    [MemberData(nameof(Domains), Oldest)]
    [Trait("suite", "formats")]
    public async Task A_shared_domain_is_listed_read_and_merged(string release, string kind)
    {
        using var data = new StoredData(release);
        var domain = await data.SharedAsync(kind);
        await data.AssertListedAsync(kind, domain);
        Assert.Single((await data.SpmAsync(domain, "access", "list")).GetProperty("grants").EnumerateArray());
        Assert.Equal("17 0 0", await data.ContentAsync(domain, "db@first"));
        Assert.Equal("17 0 0", await data.ContentAsync(domain, "grün disk"));
        await data.SpmAsync(domain, "snapshot", "delete", "db", "first");
        Assert.Equal("17 34 51", await data.ContentAsync(domain, "db"));
    }

    [Theory]
    [MemberData(nameof(Releases), Oldest)]
    [Trait("suite", "formats")]
    public async Task Backups_are_restored_also_after_a_rebase_and_an_increment_is_no_disk(string release)
    {
        using var data = new StoredData(release);
        var backups = Path.Combine(await data.UnpackAsync("backups"), "backups-lun");
        var full = Assert.Single(Directory.GetFiles($"{backups}/monday", "*.qcow2"));
        var disk = Path.GetFileNameWithoutExtension(full);
        var increment = $"{backups}/tuesday/{disk}.qcow2";
        using var lun = await CliLun.WithDomainAsync();
        // In a process of its own, so that its lock on the file is certainly gone before the rebase.
        using var import = CliSpm.Start("volume", "import", increment, "--format", "qcow2", "--domain", lun.Path);
        Assert.Contains("it is an increment", await import.StandardError.ReadToEndAsync(), StringComparison.Ordinal);
        await import.WaitForExitAsync();
        Assert.NotEqual(0, import.ExitCode);

        await QemuTool.RunAsync(QemuTool.Need("qemu-img", "qemu-utils"), "rebase", "-u", "-F", "qcow2", "-b", full, increment);
        await File.WriteAllTextAsync($"{backups}/monday/._{disk}.json", "Mac OS X", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync($"{backups}/monday/._{disk}.qcow2", "Mac OS X", TestContext.Current.CancellationToken);
        await data.SpmAsync(lun.Path, "volume", "restore", $"{backups}/monday", $"{backups}/tuesday", "--alias", "back");
        Assert.Equal("17 34 51", await data.ContentAsync(lun.Path, "back"));
    }

    [Theory]
    [MemberData(nameof(Releases), Oldest)]
    [Trait("suite", "local")]
    public async Task A_btrfs_domain_is_listed_and_read(string release)
    {
        using var data = new StoredData(release);
        CliLun.SkipWithoutLoop();
        var mount = Directory.CreateDirectory(data.PathOf("mount")).FullName;
        await QemuTool.RunAsync("mount", "-o", "loop", await data.ConvertAsync("btrfs"), mount);
        try
        {
            await data.AssertListedAsync("btrfs", mount);
            Assert.Equal("17 34 51", await data.ContentAsync(mount, "db"));
            Assert.Equal("17 0 0", await data.ContentAsync(mount, "base"));
        }
        finally
        {
            await QemuTool.RunAsync("umount", mount);
        }
    }

    [Theory]
    [MemberData(nameof(Domains), "1.0.0")]
    [Trait("suite", "formats")]
    public async Task The_flat_volume_and_the_rules_of_a_domain_are_read(string release, string kind)
    {
        using var data = new StoredData(release);
        var domain = await data.SharedAsync(kind);
        var rules = (await data.SpmAsync(domain, "domain", "info")).GetProperty("space");
        Assert.Equal(16L << 40, rules.GetProperty("maxDiskBytes").GetInt64());
        if (kind == "lun")
        {
            Assert.Equal(("quick", true), (rules.GetProperty("takeover").GetString(), rules.GetProperty("discard").GetBoolean()));
        }
        Assert.Equal("17 0 0", await data.ContentAsync(domain, "vm-100-disk-0.qcow2"));
    }

    [Theory]
    [MemberData(nameof(Releases), "1.0.0")]
    [Trait("suite", "formats")]
    public async Task The_newest_automatic_backup_is_restored(string release)
    {
        using var data = new StoredData(release);
        using var lun = await CliLun.WithDomainAsync();
        var backups = await data.UnpackAsync("backups");
        await data.SpmAsync(lun.Path, "volume", "restore", $"{backups}/nightly-lun", "--disk", "db", "--alias", "back");
        Assert.Equal("17 34 51", await data.ContentAsync(lun.Path, "back"));
    }

    [Theory]
    [MemberData(nameof(Domains), "1.1.0")]
    [Trait("suite", "formats")]
    public async Task A_protected_disk_stays_protected_and_one_with_subclusters_is_read(string release, string kind)
    {
        using var data = new StoredData(release);
        var domain = await data.SharedAsync(kind);
        var deletion = await CliSpm.RunAsync("volume", "delete", "db", "--domain", domain);
        Assert.Contains("protected", deletion.Error, StringComparison.Ordinal);
        Assert.Equal("17 34 51", await data.ContentAsync(domain, "db"));
        Assert.Equal("17 0 0", await data.ContentAsync(domain, "sub"));
    }

    [Theory]
    [MemberData(nameof(Releases), "1.1.0")]
    [Trait("suite", "libvirt")]
    public async Task A_registered_guest_starts_and_is_restored_with_its_variables_and_its_disk(string release)
    {
        using var data = new StoredData(release);
        await using var pool = await LibvirtPool.StartBareAsync("file");
        var host = pool.A;
        await host.DoAsync($"""
            tar -C {pool.Folder} -xf {data.Fixture("guest.tar.xz")}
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

    [Fact]
    [Trait("suite", "formats")]
    public async Task R52_branches_and_replaced_content_keep_their_names_and_paths_and_take_no_other_id()
    {
        using var data = new StoredData("1.1.0");
        var domain = Path.Combine(await data.UnpackAsync("branches"), "pool");
        var disks = File.ReadLines(data.Fixture("branches.txt")).Select(line => line.Split(' ')).ToList();
        var image = (await data.SpmAsync(domain, "volume", "info", "db")).GetProperty("image").GetString()!;
        await AssertKeptAsync();

        await data.SpmAsync(domain, "disk", "delete", "db", "--yes");
        await data.SpmAsync(domain, "disk", "delete", "one", "--yes");
        disks.RemoveAll(disk => disk[0] is "db" or "one");
        await AssertKeptAsync();
        var gone = await CliSpm.RunAsync("volume", "info", image, "--domain", domain);
        Assert.Contains("no volume has", gone.Error, StringComparison.Ordinal);

        await data.SpmAsync(domain, "disk", "snapshot", "two", "later");
        Assert.Equal(disks[2][1][^36..], (await data.SpmAsync(domain, "volume", "info", "two")).GetProperty("disk").GetString());

        async Task AssertKeptAsync()
        {
            foreach (var (name, path, first) in disks.Select(disk => (disk[0], disk[1], disk[2])))
            {
                var found = await data.SpmAsync(domain, "volume", "info", path[^36..]);
                Assert.Equal($"{first} 0 0", await data.ContentAsync(domain, name));
                Assert.Equal(name, found.GetProperty("alias").GetString());
            }
        }
    }

    [Theory]
    [InlineData("lun")]
    [InlineData("file")]
    [Trait("suite", "formats")]
    public async Task R41_the_version_rises_once_the_member_that_health_names_is_forgotten(string kind)
    {
        using var data = new StoredData("1.4.0");
        DemoTools.Need("setpriv");
        var domain = await data.SharedAsync(kind);
        await using var cluster = NodeCluster.On(domain, "");
        var nodes = await cluster.StartAsync(2, 3);
        var spm = await NodeCluster.LeaderAsync(nodes);
        var health = await CliSpm.RunAsync("health", "--url", spm.Url);
        Assert.Contains("the pool version stays at 1", health.Output, StringComparison.Ordinal);
        Assert.Contains("'spm host forget alpha'", health.Output, StringComparison.Ordinal);

        (await CliSpm.RunAsync("host", "forget", "alpha", "--url", spm.Url)).Succeeded();

        foreach (var node in nodes)
        {
            await NodeCluster.WaitAsync("the version rises", async () => (await node.Client.StatusAsync()).PoolVersion == 3);
            Assert.Matches(@"pool version +3\n", (await CliSpm.RunAsync("status", "--url", node.Url)).Succeeded().Output);
        }
        Assert.DoesNotContain(ProblemCode.Versions, (await CliSpm.RunAsync("health", "--json", "--url", spm.Url)).Output);
        await Task.WhenAll(nodes.Select(node => node.EndAsync()));
        Assert.Equal("17 34 51", await data.ContentAsync(domain, "db"));
    }
}
