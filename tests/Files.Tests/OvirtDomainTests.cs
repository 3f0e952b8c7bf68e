using System.Security.Cryptography;
using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.EndToEnd.Sanlock;
using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Storage.Files.Offline;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// A domain as oVirt lays it out, made here without a line of the program's: texts, sanlock's areas, qemu-img's images.
public sealed class OvirtDomainTests
{
    const string Domain = "7a7a7a7a-0000-4000-8000-000000000001", Image = "1a1a1a1a-0000-4000-8000-000000000001",
        Base = "2b2b2b2b-0000-4000-8000-000000000001", Leaf = "2b2b2b2b-0000-4000-8000-000000000002";

    [Fact]
    [Trait("suite", "formats")]
    public async Task It_is_read_without_a_byte_a_time_or_a_name_changed()
    {
        var above = Directory.CreateTempSubdirectory("spm-ovirt-").FullName;
        try
        {
            var domain = await MakeAsync(above);
            var before = Fingerprint(domain);

            await using (var reader = new ShareReader(new LinuxShare(domain)))
            {
                var volumes = await reader.AskAsync(new ListVolumesRequest());
                Assert.Equal([(Base, null, "INTERNAL"), (Leaf, (string?)Base, "LEAF")], volumes.Select(volume => (volume.Volume, volume.Parent, volume.Role.ToUpperInvariant())));
                Assert.All(volumes, volume => Assert.Empty(volume.Problems));
                Assert.Equal("web server", volumes[1].Alias);
                Assert.Equal((Domain, 5), ((await reader.AskAsync(new GetDomainRequest())).Domain, (await reader.AskAsync(new GetDomainRequest())).Version));
                var check = await reader.AskAsync(new CheckDomainRequest());
                Assert.True(check.Ok, string.Join('\n', check.Findings.Where(finding => !finding.Ok)));
                Assert.Contains("not adopted", (await Assert.ThrowsAsync<Refusal>(() => reader.AskAsync(new JournalRequest()))).Message);
            }
            Assert.Equal(before, Fingerprint(domain));
        }
        finally
        {
            Directory.Delete(above, recursive: true);
        }
    }

    [Fact]
    [Trait("suite", "sanlock")]
    public async Task Sanlock_sees_our_host_and_the_SPM()
    {
        SanlockTool.SkipWhenMissing();
        using var share = await TestShare.CreateAsync();
        var machine = Guid.NewGuid();
        var ports = new OfflinePorts(
            ThisHost.BootClock, ThisHost.BootClock, TestShare.Choice(), id => new HostIdentity(id, $"verb{id}", "offline", machine, BootId.Read(), "", "test"),
            space => new QemuImager(space, new UnixVolumeServer(), Path.GetTempPath(), ThisHost.BootClock), _ => { });
        await using var pool = await OfflineShare.LeadAsync(new LinuxShare(share.Path), ports, wait: false, CancellationToken.None);
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "made by a verb"));

        var (dumped, ids) = await SanlockTool.DirectAsync("dump", share.At("dom_md/ids"));
        var (read, leader) = await SanlockTool.DirectAsync("read_leader", "-r", $"{TestShare.Uuid}:SDM:{share.At("dom_md/leases")}:1048576");
        Assert.True(dumped == 0 && read == 0, ids + leader);
        var host = int.Parse(SanlockTool.Field(leader, "owner_id"));
        Assert.NotEqual("0", SanlockTool.Field(leader, "timestamp"));
        Assert.Contains(ids.Split('\n'), line => line.Contains($"{TestShare.Uuid}", StringComparison.Ordinal) && line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Contains($"{host:0000}"));

        // The lease of the volume, too, is one that sanlock takes for free.
        var made = Assert.Single(await share.ListAsync());
        var (free, lease) = await SanlockTool.DirectAsync("read_leader", "-r", $"{TestShare.Uuid}:{made.Volume}:{share.FileOf(made.Volume)}.lease:0");
        Assert.True(free == 0, lease);
        Assert.Equal(("0", made.Volume), (SanlockTool.Field(lease, "timestamp"), SanlockTool.Field(lease, "resource_name")));
    }

    static async Task<string> MakeAsync(string above)
    {
        var domain = Path.Combine(above, Domain);
        var (records, image) = (Directory.CreateDirectory(Path.Combine(domain, "dom_md")).FullName, Directory.CreateDirectory(Path.Combine(domain, "images", Image)).FullName);
        foreach (var (file, bytes) in ((string, long)[])[("ids", 1 << 20), ("leases", 2 << 20), ("xleases", 1L << 30), ("inbox", 16 << 20), ("outbox", 16 << 20)])
        {
            using var made = File.Create(Path.Combine(records, file));
            made.SetLength(bytes);
        }
        var lines = new SortedDictionary<string, string>(StringComparer.Ordinal)
        {
            ["ALIGNMENT"] = "1048576", ["BLOCK_SIZE"] = "512", ["CLASS"] = "Data", ["DESCRIPTION"] = "old NAS", ["IOOPTIMEOUTSEC"] = "10", ["LEASERETRIES"] = "3",
            ["LEASETIMESEC"] = "60", ["LOCKPOLICY"] = "", ["LOCKRENEWALINTERVALSEC"] = "5", ["POOL_UUID"] = "77777777-0000-4000-8000-000000000001",
            ["REMOTE_PATH"] = "nas:/export/vms", ["ROLE"] = "Regular", ["SDUUID"] = Domain, ["TYPE"] = "NFS", ["VERSION"] = "5",
        };
        var text = lines.Select(pair => $"{pair.Key}={pair.Value}").ToList();
        text.Add($"_SHA_CKSUM={Convert.ToHexStringLower(SHA1.HashData(Encoding.UTF8.GetBytes(string.Concat(text))))}");
        await File.WriteAllLinesAsync(Path.Combine(records, "metadata"), text);

        Qemu.Run("qemu-img", "create", "-q", "-f", "qcow2", Path.Combine(image, Base), "1G");
        Qemu.Run("qemu-img", "create", "-q", "-f", "qcow2", "-u", "-b", Base, "-F", "qcow2", Path.Combine(image, Leaf), "1G");
        await SayAsync(image, Base, $"{Guid.Empty}", "INTERNAL", "");
        await SayAsync(image, Leaf, Base, "LEAF", """{"DiskAlias":"web server","DiskDescription":""}""");
        if (SanlockTool.Program is not null)
        {
            await SanlockAsync("init", "-s", $"{Domain}:0:{records}/ids:0");
            await SanlockAsync("init", "-r", $"{Domain}:SDM:{records}/leases:1048576");
        }
        foreach (var volume in (string[])[Base, Leaf])
        {
            using (var lease = File.Create(Path.Combine(image, volume + ".lease")))
            {
                lease.SetLength(1 << 20);
            }
            if (SanlockTool.Program is not null)
            {
                await SanlockAsync("init", "-r", $"{Domain}:{volume}:{image}/{volume}.lease:0");
            }
        }
        return domain;
    }

    static Task SayAsync(string image, string volume, string parent, string role, string description) => File.WriteAllTextAsync(Path.Combine(image, volume + ".meta"),
        $"CAP=1073741824\nCTIME=1700000000\nDESCRIPTION={description}\nDISKTYPE=DATA\nDOMAIN={Domain}\nFORMAT=COW\nGEN=0\nIMAGE={Image}\nLEGALITY=LEGAL\nPUUID={parent}\nSEQ=1\nTYPE=SPARSE\nVOLTYPE={role}\nEOF\n");

    static async Task SanlockAsync(params string[] arguments)
    {
        var (code, text) = await SanlockTool.DirectAsync(arguments);
        Assert.True(code == 0, text);
    }

    /// <summary>Names, owners, rights, sizes, times of content and of names, and contents without holes.</summary>
    static string Fingerprint(string domain) =>
        Tool.Run("find", domain, "-printf", "%P %U:%G %m %s %T@ %C@\n") + Tool.Run("sh", "-c", "tar -S -C \"$1\" -cf - . | sha256sum", "sh", domain);
}
