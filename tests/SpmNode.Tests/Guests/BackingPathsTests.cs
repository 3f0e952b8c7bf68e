using System.Buffers.Binary;
using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Guests;

/// <summary>Where libvirt would get to on this host if it followed a header.</summary>
public sealed class BackingPathsTests : IDisposable
{
    const string Parent = "11111111-2222-4333-8444-555555555555", Image = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
    const string Place = $"{Image}/images/{Image}/{Parent}";

    readonly string root = Directory.CreateTempSubdirectory("spm-backing-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData(Parent, "raw", false, null)]
    [InlineData($"ROOT/pool/{Place}", "raw", false, null)]
    [InlineData($"ROOT/former-mount/{Place}", "raw", false, null)]
    [InlineData(Parent, "qcow2", false, null)]
    [InlineData(Parent, "qcow2", true, "the format 'qcow2'")]
    [InlineData(Parent, "nbd", false, null)]
    [InlineData(Parent, "nbd", true, "the format 'nbd'")]
    [InlineData(Parent, "host_device", true, "the format 'host_device'")]
    [InlineData($"ROOT/outside/{Place}", "raw", false, "which is not the volume")]
    [InlineData($"nbd+unix:///{Parent}?socket=ROOT/outside/{Place}", "raw", false, "which is not the volume")]
    [InlineData("", "raw", false, null)]
    public async Task A_header_must_lead_to_the_raw_layer_below(string name, string format, bool parentLooksLikeImage, string? fault)
    {
        Write($"outside/{Place}", new byte[4096]);
        var parent = Write($"pool/{Place}", parentLooksLikeImage ? Header("/etc/shadow", "raw") : new byte[4096]);
        var top = Write("pool/top", Header(name.Replace("ROOT", root, StringComparison.Ordinal), format));
        var links = new DiskLinks($"{root}/disks", $"{root}/disks") { OpenImage = ImageFile.Open };
        DiskLayer[] chain =
        [
            new(Guid.NewGuid(), top, IsDevice: false, IsRaw: false, ReadOnly: false) { IsFile = true },
            new(Guid.Parse(Parent), parent, IsDevice: false, IsRaw: true, ReadOnly: true) { IsFile = true },
        ];
        var failure = await Record.ExceptionAsync(() => BackingPaths.ProvideAsync(links, chain));
        if (fault is null)
        {
            Assert.Null(failure);
            return;
        }
        Assert.Contains(fault, Assert.IsType<Refusal>(failure).Message, StringComparison.Ordinal);
    }

    static byte[] Header(string backing, string format)
    {
        var bytes = new byte[65536];
        MarkingImager.Mark.AsSpan(0, 104).CopyTo(bytes);
        (int At, uint Value)[] fields = [(12, 128), (16, (uint)backing.Length), (104, 0xE2792ACA), (108, (uint)format.Length)];
        foreach (var (at, value) in fields)
        {
            BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(at), value);
        }
        Encoding.ASCII.GetBytes(format).CopyTo(bytes, 112);
        Encoding.ASCII.GetBytes(backing).CopyTo(bytes, 128);
        return bytes;
    }

    string Write(string name, byte[] content)
    {
        var path = Path.Combine(root, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
        return path;
    }
}
