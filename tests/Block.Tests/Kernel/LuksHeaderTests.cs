using System.Buffers.Binary;
using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Repair;
using OvirtSpm.Storage.Block.Setup;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Kernel;

/// <summary>The JSON is what cryptsetup 2.6.1 writes, without its key slots and digests.</summary>
public sealed class LuksHeaderTests : IDisposable
{
    const string Start = """{"segments":{"0":{"type":"crypt","offset":"16777216","size":"dynamic"}},"config":{"json_size":"12288" """;

    readonly string root = Directory.CreateTempSubdirectory("spm-luks-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData(Start + "}}", 16L << 20, false)]
    [InlineData(Start + ""","requirements":{"mandatory":["online-reencrypt-v2"]}}}""", 16L << 20, true)]
    [InlineData(Start, null, false)]
    [InlineData("""{"segments":[]}""", null, false)]
    [InlineData("""{"segments":{"0":{"offset":"-1"}},"config":{}}""", null, false)]
    public async Task The_header_tells_where_the_data_starts_and_whether_its_key_is_changing(string json, long? offset, bool isReencrypting)
    {
        using var lun = Lun.Open(Write("lun", Header(json)));
        Assert.Equal(new LuksHeader(offset, isReencrypting), await LuksHeader.ReadAsync(lun.Metadata));
    }

    [Fact]
    public async Task A_damaged_header_causes_no_failure()
    {
        var random = new Random(1);
        for (var round = 0; round < 100; round++)
        {
            var bytes = Header(Start + "}}");
            bytes[random.Next(6, 16)] = (byte)random.Next(256);
            bytes[4096 + random.Next(Start.Length)] = (byte)random.Next(256);
            using var lun = Lun.Open(Write("lun", bytes));
            Assert.NotNull(await LuksHeader.ReadAsync(lun.Metadata));
        }
    }

    [Fact]
    public async Task Init_and_join_say_how_to_open_a_locked_LUN()
    {
        var path = Write("lun", Header(Start + "}}"));
        foreach (var isNew in (bool[])[true, false])
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => LunPreparation.PlanAsync(path, sectorSize: null, isNew));
            Assert.Contains($"'cryptsetup open --key-file KEY --allow-discards {path} NAME'", refusal.Message);
            Assert.DoesNotContain("--wipe", refusal.Message);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Both_versions_of_the_header_have_a_UUID(byte version)
    {
        var (bytes, uuid) = (Header(Start + "}}"), Guid.Parse("ef2ed4d8-10ed-4c15-af0f-a42e8eafef05"));
        bytes[7] = version;
        Encoding.ASCII.GetBytes($"{uuid}", bytes.AsSpan(168));
        using var lun = Lun.Open(Write("lun", bytes));
        Assert.Equal(uuid, (await LuksHeader.ReadAsync(lun.Metadata))!.Uuid);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_repair_says_how_to_open_a_locked_LUN(bool isFirst)
    {
        using var locked = new MemoryLun { Path = "/dev/locked" };
        locked.Poke(0, Header(Start + "}}"));
        using var first = await TestDomain.LunAsync();

        var refusal = await Assert.ThrowsAsync<Refusal>(
            () => RepairPlan.CreateAsync(isFirst ? locked : first, isFirst ? [] : [locked], [], TimeProvider.System));

        Assert.Equal($"{LuksHeader.LockedAdvice("/dev/locked")}. Nothing was written.", refusal.Message);
    }

    [Fact]
    public async Task Host_setup_accepts_a_locked_LUN_and_recognizes_it()
    {
        var luns = await LvmLuns.InspectAsync([Write("locked", Header(Start + "}}")), Write("empty", new byte[1 << 20])], sectorSize: null);
        Assert.Equal([true, false], luns.Select(lun => lun.IsLocked));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(4095, true)]
    [InlineData(4096, false)]
    [InlineData(4096 + (4 << 20) - 1, false)]
    public async Task Noise_is_blank_only_where_the_LUN_below_it_has_zeros(int? written, bool isBlank)
    {
        var (noise, stored) = (new byte[4 << 20], new byte[4096 + (4 << 20)]);
        new Random(1).NextBytes(noise);
        stored[written ?? 0] = (byte)(written is null ? 0 : 1);
        using var opened = Lun.Open(Write("opened", noise));
        using var below = Lun.Open(Write("lun", stored));

        Assert.Equal(isBlank, await LunCandidates.IsBlankAsync(opened.Metadata, below.Metadata, shiftBytes: 4096));
        Assert.False(await LunCandidates.IsBlankAsync(opened.Metadata, below: null, shiftBytes: 0));
    }

    static byte[] Header(string json)
    {
        var bytes = new byte[1 << 20];
        byte[] start = [.. "LUKS"u8, 0xba, 0xbe, 0, 2];
        start.CopyTo(bytes, 0);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(8), 16384);
        Encoding.ASCII.GetBytes(json, bytes.AsSpan(4096));
        return bytes;
    }

    string Write(string name, byte[] bytes)
    {
        File.WriteAllBytes($"{root}/{name}", bytes);
        return $"{root}/{name}";
    }
}
