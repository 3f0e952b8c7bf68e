using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Block.Tests.Kernel;

/// <summary>The maps of cryptsetup 2.6 in an imitation of sysfs. The walk's <c>EncryptedPoolTests</c> has the kernel's own.</summary>
public sealed class BackingDeviceTests : IDisposable
{
    const string Uuid = "ef2ed4d810ed4c15af0fa42e8eafef05", Pool = "/dev/mapper/pool";
    const long LunSectors = 24 << 20, HeaderSectors = 32768;

    readonly string root = Directory.CreateTempSubdirectory("spm-sysfs-").FullName;

    public BackingDeviceTests()
    {
        Device("sdx", ("device/wwid", "naa.600a"));
        Device("dm-90", ("dm/uuid", "mpath-3600a"), ("dm/name", "lun"));
    }

    BackingDevice Opened => BackingDevice.Of("/dev/dm-91", root);

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public void A_multipath_device_is_its_own_LUN()
    {
        Stack("dm-90", "sdx");
        var plain = BackingDevice.Of("/dev/dm-90", root);
        Assert.Equal(("/dev/mapper/lun", null, null), (plain.LunPath, plain.Crypt, plain.OpenedAs));
        Assert.Empty(new DomainEncryption([("/dev/mapper/lun", plain.Crypt)]).Warnings(discards: true));
    }

    [Fact]
    public void An_opened_device_has_the_identity_of_its_LUN()
    {
        Stack("dm-90", "sdx");
        Open("dm-90");
        var names = new LunByWwid(root);

        Assert.Equal(("LUKS2", "/dev/mapper/lun"), (Opened.Crypt!.Format, Opened.Crypt.Lun));
        Assert.Equal((Pool, Pool, "wwid:3600a"), (names.PathOf("wwid:3600a"), names.NameOf("/dev/dm-91"), names.NameOf("wwid:3600a")));
        Assert.Equal([Pool], new LunCandidates(root).Paths());
        Assert.Empty(Warnings());
    }

    [Fact]
    public void A_LUN_without_a_WWID_gets_none_from_its_encryption()
    {
        Device("vdx");
        Open("vdx");
        Assert.Null(new LunByWwid(root).NameOf("/dev/dm-91"));
    }

    [Fact]
    public void The_paths_of_an_NVMe_namespace_are_found_below_LUKS()
    {
        Device("nvme9n1", ("wwid", "uuid.1f0c"), ("device/nvme0/transport", "tcp"), ("device/nvme0/state", "live"),
            ("device/nvme0/nvme9c0n1/ana_state", "optimized"));
        Open("nvme9n1");

        Assert.Equal("nvme0", Assert.Single(NvmeMultipath.Find(Opened.Lun)!.Paths).Name);
        Assert.Equal(Pool, new LunByWwid(root).PathOf("wwid:uuid.1f0c"));
    }

    [Theory]
    [InlineData("dm-91/queue/logical_block_size", "4096", "LUKS sectors of 4096 bytes on a LUN with sectors of 512")]
    [InlineData("dm-91/queue/discard_max_bytes", "0", "'cryptsetup refresh --key-file KEY --allow-discards pool'")]
    [InlineData("dm-90/size", "27262976", "has grown by 1 GiB. Run 'cryptsetup resize --key-file KEY pool'")]
    public void A_difference_from_the_LUN_is_reported(string file, string value, string warning)
    {
        Open("dm-90");
        Put(file, value);
        Assert.Contains(warning, Assert.Single(Warnings()).Text);
    }

    [Fact]
    public void Limits_that_the_LUN_shares_are_no_fault_of_LUKS()
    {
        Open("dm-90");
        foreach (var device in (string[])["dm-90", "dm-91"])
        {
            Put($"{device}/queue/logical_block_size", "4096");
            Put($"{device}/queue/discard_max_bytes", "0");
        }
        Assert.Empty(Warnings());
    }

    [Fact]
    public void A_partition_has_the_sectors_of_its_disk()
    {
        Device("vdx", ("vdx1/partition", "1"), ("vdx1/size", $"{LunSectors}"));
        File.CreateSymbolicLink($"{root}/class/block/vdx1", $"{root}/block/vdx/vdx1");
        Open("vdx1");
        Assert.Equal(("/dev/vdx1", 512), (Opened.Crypt!.Lun, Opened.Crypt.LunSectorBytes));
    }

    [Theory]
    [InlineData($"CRYPT-INTEGRITY-{Uuid}-pool_dif", "--integrity")]
    [InlineData($"CRYPT-SUBDEV-{Uuid}-pool_dif", "--integrity")]
    [InlineData($"CRYPT-SUBDEV-{Uuid}-pool-overlay", "re-encryption of /dev/mapper/lun")]
    public void A_map_that_is_unsafe_on_several_hosts_is_reported_and_seen_through(string helper, string warning)
    {
        Device("dm-92", ("dm/uuid", helper), ("dm/name", "helper"));
        Stack("dm-92", "dm-90");
        Open("dm-92");

        Assert.Contains(warning, Assert.Single(Warnings()).Text);
        Assert.Equal(Pool, BackingDevice.Of("/dev/dm-90", root).OpenedAs);
    }

    [Fact]
    public void LUKS_on_one_path_of_a_multipath_device_is_reported()
    {
        Open("sdx");
        Assert.Matches("single path /dev/sdx.*Name /dev/mapper/lun in /etc/crypttab", Assert.Single(Warnings()).Text);
    }

    [Theory]
    [InlineData(Uuid, true, HeaderSectors, null)]
    [InlineData(null, true, HeaderSectors, WarningReply.Bad)]
    [InlineData(null, true, LunSectors / 2, WarningReply.Bad)]
    [InlineData("0123456789abcdef0123456789abcdef", false, HeaderSectors, WarningReply.Bad)]
    [InlineData(null, false, HeaderSectors, WarningReply.Note)] // detached with --offset, or lost before this process started
    [InlineData(null, false, 0, null)] // detached
    [InlineData(null, false, LunSectors / 2, null)] // detached, and the LUN has grown
    public void A_lost_or_replaced_header_is_reported_but_a_detached_one_raises_no_alarm(
        string? found, bool hadHeader, long spareSectors, string? level)
    {
        Open("dm-90");
        Put("dm-91/size", $"{LunSectors - spareSectors}");
        var header = found is null ? null : new LuksHeader(HeaderSectors * 512) { Uuid = Guid.Parse(found) };

        var warning = new DomainEncryption([(Pool, Opened.Crypt!.With(header, hadHeader))]).Warnings(discards: false).SingleOrDefault();

        Assert.Equal(level, warning?.Level);
        Assert.Equal(level is not null, $"{warning?.Text}".Contains("luksHeaderRestore /dev/mapper/lun", StringComparison.Ordinal));
    }

    [Fact]
    public void A_plain_LUN_among_encrypted_ones_is_reported()
    {
        Open("dm-90");
        var mixed = new DomainEncryption([(Pool, Opened.Crypt), ("/dev/mapper/plain", null)]);

        Assert.StartsWith("/dev/mapper/plain is not encrypted", Assert.Single(mixed.Warnings(discards: false)).Text);
        Assert.Equal("LUKS2 on /dev/mapper/lun, none on /dev/mapper/plain", EncryptionReply.Summarize(mixed.Describe()));
    }

    [Theory]
    [InlineData("/dev/mapper/my-pool", "/dev/null", @"is locked. Open it with 'systemctl start systemd-cryptsetup@my\\\\x2dpool")]
    [InlineData("/dev/disk/by-id/dm-name-my-pool", "UUID=ef2e", "is locked")]
    [InlineData($"/dev/disk/by-id/dm-uuid-CRYPT-LUKS2-{Uuid}-my-pool", "/dev/absent", "until its LUN /dev/absent is connected")]
    public async Task A_missing_device_that_crypttab_lists_is_locked(string path, string source, string explanation)
    {
        await File.WriteAllTextAsync($"{root}/crypttab", $"# my-pool /dev/old\r\nmy-pool2 /dev/other\r\n  my-pool\t{source}\r\n");
        Assert.Matches(explanation, await LuksDevices.WhyAbsentAsync(path, $"{root}/crypttab"));
    }

    IEnumerable<WarningReply> Warnings() =>
        new DomainEncryption([(Pool, Opened.Crypt!.With(new LuksHeader(HeaderSectors * 512)))]).Warnings(discards: false);

    void Open(string lun)
    {
        Device("dm-91", ("dm/uuid", $"CRYPT-LUKS2-{Uuid}-pool"), ("dm/name", "pool"), ("size", $"{LunSectors - HeaderSectors}"));
        Stack("dm-91", lun);
    }

    void Stack(string upper, string lower)
    {
        Directory.CreateDirectory($"{root}/class/block/{upper}/slaves/{lower}");
        Directory.CreateDirectory($"{root}/class/block/{lower}/holders/{upper}");
    }

    void Device(string name, params (string File, string Text)[] files)
    {
        (string, string)[] usual = [("size", $"{LunSectors}"), ("queue/logical_block_size", "512"), ("queue/discard_max_bytes", "4096")];
        foreach (var (file, text) in usual.Concat(files))
        {
            Put($"{name}/{file}", text);
        }
        Directory.CreateDirectory($"{root}/class/block");
        File.CreateSymbolicLink($"{root}/class/block/{name}", $"{root}/block/{name}");
    }

    void Put(string file, string text)
    {
        var path = Path.Combine(root, "block", file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text + "\n");
    }
}
