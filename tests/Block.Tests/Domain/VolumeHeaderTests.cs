using System.Buffers.Binary;
using System.Text;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Domain;

/// Headers as QEMU writes them, byte by byte: what one of them names would be opened as root.
public sealed class VolumeHeaderTests
{
    const string Parent = "11111111-2222-4333-8444-555555555555", Image = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";

    [Fact]
    public async Task A_volume_that_stands_alone_names_nothing()
    {
        Assert.Null(await FaultAsync(Header(), hasParent: false));
        Assert.Contains("the volume has no parent", await FaultAsync(Header(backing: Parent), hasParent: false), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Parent)]
    [InlineData($"../{Image}/{Parent}")]
    [InlineData($"../{Image}/../{Image}/{Parent}")]
    [InlineData($"nbd+unix:///{Parent}?socket=/run/spm/{Parent}.sock")]
    [InlineData($"/dev/{Image}/{Parent}")]
    [InlineData("/dev/mapper/aaaaaaaa--bbbb--4ccc--8ddd--eeeeeeeeeeee-11111111--2222--4333--8444--555555555555-spm")]
    [InlineData("""json:{"backing": {"driver": "raw", "file": {"driver": "host_device", """
        + $$$""" "filename": "/dev/{{{Image}}}/{{{Parent}}}"}}, "driver": "qcow2", """
        + $$$""" "file": {"server.path": "/s", "driver": "nbd", "export": "{{{Parent}}}", "server.type": "unix"}}""")]
    [InlineData($"/mnt/nas/{Image}/images/{Image}/{Parent}")]
    public async Task A_parent_has_the_name_that_this_program_oVirt_or_a_live_job_gives_it(string name)
    {
        Assert.Null(await FaultAsync(Header(backing: name), hasParent: true));
        var header = new Qcow2Extensions(name, "qcow2", null, null, null);
        Assert.Null(BackingRecord.Fault(header, Guid.Parse(Parent), VolumeFormat.Cow));
        Assert.Contains($"but its parent is {Image}", BackingRecord.Fault(header, Guid.Parse(Image), VolumeFormat.Cow));
    }

    [Theory]
    [InlineData(Parent, "qcow2", VolumeFormat.Raw, "the format 'qcow2'")]
    [InlineData(Parent, "vmdk", VolumeFormat.Raw, "the format 'vmdk'")]
    [InlineData(Parent, null, VolumeFormat.Raw, "no format")]
    [InlineData(Parent, "raw", VolumeFormat.Cow, "the format 'raw'")]
    public void A_header_must_have_the_format_of_the_recorded_parent(string name, string? stated, VolumeFormat format, string fault) =>
        Assert.Contains(fault, BackingRecord.Fault(new Qcow2Extensions(name, stated, null, null, null), Guid.Parse(Parent), format));

    [Theory]
    [InlineData("/etc/shadow")]
    [InlineData("/dev/sda")]
    [InlineData($"/dev/../etc/{Parent}")]
    [InlineData("nbd://192.0.2.1/x")]
    [InlineData("json:")]
    [InlineData("json:{}x")]
    [InlineData("json:[]")]
    [InlineData("""json:{"driver":"file","filename":"/etc/shadow"}""")]
    [InlineData("""json:{"driver":"host_device","filename":"/dev/sda"}""")]
    [InlineData("""json:{"driver":"nbd","server.type":"inet","server.host":"192.0.2.1"}""")]
    [InlineData("""json:{"driver":"qcow2","data-file":{"driver":"file","filename":"/etc/shadow"}}""")]
    [InlineData($"{Parent}\n/etc/shadow")]
    [InlineData($"../../{Parent}")]
    public async Task Any_other_name_below_is_refused(string name) =>
        Assert.Contains("which is not a volume", await FaultAsync(Header(backing: name), hasParent: true), StringComparison.Ordinal);

    [Fact]
    public async Task Data_in_another_file_is_refused_by_its_name()
    {
        var fault = await FaultAsync(Header(incompatible: 4, dataFile: "/etc/shadow"), hasParent: false);
        Assert.Contains("refers to an external data file, '/etc/shadow'", fault, StringComparison.Ordinal);
        Assert.Contains("an external data file", await FaultAsync(Header(incompatible: 4), hasParent: true), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unknown_features_are_refused() =>
        Assert.Contains("incompatible features", await FaultAsync(Header(incompatible: 1UL << 40), hasParent: false), StringComparison.Ordinal);

    [Fact]
    public async Task A_header_that_is_gone_is_told_from_a_wrong_one()
    {
        Assert.Contains("header has been overwritten", await FaultAsync(new byte[4096], hasParent: false), StringComparison.Ordinal);
        var wrong = Header();
        wrong[7] = 9;
        Assert.Contains("is damaged: its version is 9", await FaultAsync(wrong, hasParent: false), StringComparison.Ordinal);
    }

    /// <summary>On a device, behind other bytes.</summary>
    static async Task<string?> FaultAsync(byte[] header, bool hasParent)
    {
        var device = new MemoryDevice(1 << 20);
        header.CopyTo(device.Bytes, 65536);
        return await VolumeHeader.FaultAsync(new VolumeImage(new SegmentTable([new VolumeSegment(device, 65536, 1 << 19)], 1, 1)), hasParent);
    }

    static byte[] Header(string backing = "", ulong incompatible = 0, string dataFile = "")
    {
        var bytes = new byte[4096];
        void U32(int at, uint value) => BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(at), value);
        void U64(int at, ulong value) => BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(at), value);
        U32(0, 0x514649FB);
        U32(4, 3);
        U32(20, 16);
        U64(24, 1 << 30);
        U32(36, 2);
        U64(40, 3 << 16);
        U64(48, 1 << 16);
        U32(56, 1);
        U64(72, incompatible);
        U32(96, 4);
        U32(100, 104);
        var at = 104;
        if (dataFile.Length > 0)
        {
            U32(at, 0x44415441);
            U32(at + 4, (uint)dataFile.Length);
            Encoding.UTF8.GetBytes(dataFile).CopyTo(bytes, at + 8);
            at += 8 + ((dataFile.Length + 7) & ~7);
        }
        if (backing.Length > 0)
        {
            U64(8, (ulong)(at + 8));
            U32(16, (uint)backing.Length);
            Encoding.UTF8.GetBytes(backing).CopyTo(bytes, at + 8);
        }
        return bytes;
    }
}
