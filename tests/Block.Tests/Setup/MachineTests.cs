using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Setup;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Block.Tests.Setup;

/// <summary>What is found on a machine that becomes a host.</summary>
public sealed class MachineTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-machine-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public void Only_disks_that_other_hosts_can_have_are_offered_and_a_path_of_a_multipath_device_is_not()
    {
        Device("dm-0", "virtual/block/dm-0", ("dm/uuid", "mpath-3600a"), ("dm/name", "lun0"));
        Device("dm-1", "virtual/block/dm-1", ("dm/uuid", "LVM-x"), ("dm/name", "root"));
        Device("sda", "pci0000:00/ata1/host0/target0:0:0/0:0:0:0/block/sda");
        Device("sdb", "platform/host7/session1/target7:0:0/7:0:0:0/block/sdb", ("holders/dm-0/dev", "253:0"));
        Device("sdc", "platform/host8/session2/target8:0:0/8:0:0:0/block/sdc");
        Device("sdd", "pci0000:00/host3/rport-3:0-1/target3:0:0/3:0:0:1/block/sdd", ("sdd1/partition", "1"));
        Assert.Equal(["/dev/mapper/lun0", "/dev/sdc"], new LunCandidates(Path.Combine(root, "sys")).Paths());
    }

    /// What has no signature may be all that somebody has.
    [Theory]
    [InlineData(null, null)]
    [InlineData(5000L, "unrecognized data")]
    [InlineData((8L << 20) - 1, "unrecognized data")]
    [InlineData(4L << 20, null)]
    public async Task A_LUN_with_data_at_either_end_is_not_empty(long? written, string? holds)
    {
        var path = Path.Combine(root, "lun");
        await using (var file = File.Create(path))
        {
            file.SetLength(8 << 20);
            file.Position = written ?? 0;
            file.WriteByte((byte)(written is null ? 0 : 1));
        }
        Assert.Equal(holds, (await LunCandidates.InspectAsync(path)).Holds);
    }

    [Fact]
    public void A_node_takes_the_host_id_again_that_it_chose_in_this_pool_on_this_machine()
    {
        var (domain, machine) = (Guid.NewGuid(), Guid.NewGuid());
        var chosen = new ChosenHostId(root, domain, machine);
        Assert.Null(chosen.Read());
        chosen.Keep(7, NullLogger.Instance);
        Assert.Equal(7, new ChosenHostId(root, domain, machine).Read());
        Assert.Null(new ChosenHostId(root, domain, Guid.NewGuid()).Read());
        Assert.Null(new ChosenHostId(root, Guid.NewGuid(), machine).Read());
    }

    [Fact]
    public void The_network_that_leads_outside_is_that_of_the_default_route()
    {
        const string Head = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT";
        Assert.Equal("eth1", OwnAddress.OutsideOf([Head, "eth0\t00000000\t010200C0\t0003\t0\t0\t200\t00000000\t0\t0\t0", "eth1\t00000000\t010300C0\t0003\t0\t0\t100\t00000000\t0\t0\t0", "eth2\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0"]));
        Assert.Null(OwnAddress.OutsideOf([Head, "eth2\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0"]));
    }

    /// Disks get other names when they are found in another order.
    [Fact]
    public void Settings_name_a_LUN_by_what_the_storage_calls_it()
    {
        Device("sdc", "platform/host8/session2/target8:0:0/8:0:0:0/block/sdc", ("device/wwid", "naa.600a0b80"));
        Device("sde", "pci0000:00/ata1/host0/target0:0:0/0:0:0:0/block/sde", ("device/wwid", "t10.ATA     QEMU HARDDISK"));
        Device("dm-0", "virtual/block/dm-0", ("dm/uuid", "mpath-3600a"), ("dm/name", "lun0"));
        var names = new LunByWwid(Path.Combine(root, "sys"));
        Assert.Equal(("wwid:naa.600a0b80", null, "wwid:3600", null), (names.NameOf("/dev/sdc"), names.NameOf("/dev/sde"), names.NameOf("wwid:3600"), names.NameOf("/tmp/lun")));
        Assert.Equal("/dev/sdc", names.PathOf(names.NameOf("/dev/sdc")!));
        // By its WWID, a path of it would do while the multipath device is not there yet.
        Assert.Equal("/dev/mapper/lun0", names.NameOf("/dev/dm-0"));
        Assert.Equal("/dev/mapper/lun0", names.NameOf("wwid:3600a"));
    }

    [Fact]
    public void Settings_are_written_once_and_read_back()
    {
        var path = Path.Combine(root, "etc", "spm", "node.json");
        new HostSettings("wwid:3600", null, "192.0.2.1:7400", "none").Write(path);
        Assert.Equal("{\n  \"lun\": \"wwid:3600\",\n  \"listen\": \"192.0.2.1:7400\",\n  \"watchdog\": \"none\",\n  \"activation\": \"auto\"\n}\n", File.ReadAllText(path));
        Assert.ThrowsAny<IOException>(() => new HostSettings("wwid:3601", null, "192.0.2.1:7400", "none").Write(path));
    }

    void Device(string name, string place, params (string File, string Text)[] files)
    {
        var device = Path.Combine(root, "sys/devices", place);
        Directory.CreateDirectory(Path.Combine(device, "holders"));
        foreach (var (file, text) in files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(device, file))!);
            File.WriteAllText(Path.Combine(device, file), text + "\n");
        }
        foreach (var list in new[] { "sys/block", "sys/class/block" })
        {
            Directory.CreateDirectory(Path.Combine(root, list));
            File.CreateSymbolicLink(Path.Combine(root, list, name), device);
        }
    }
}
