using System.Formats.Tar;

namespace OvirtSpm.Fuzz;

/// <summary>Reduced inputs that parsers once failed on.</summary>
public sealed class FindingTests
{
    [Theory]
    [InlineData(124, "17000000000")] // the length of the pax header: 2 GB
    [InlineData(136, "\u0080\0\0\0\0\0\u007f\0\0\0\0\0")] // a binary modification time after the year 9999
    public async Task An_OVA_with_an_absurd_tar_header_is_rejected_in_little_memory(int offset, string field)
    {
        using var target = new OvaTarget();
        var archive = Ova("<Envelope/>");
        Encoding.Latin1.GetBytes(field).CopyTo(archive, offset);
        var before = GC.GetTotalAllocatedBytes();

        Assert.False(await target.AcceptsAsync(archive));
        Assert.InRange(GC.GetTotalAllocatedBytes() - before, 0, 1 << 30);
    }

    [Theory]
    [InlineData("00000000001000000001", "E0000000001000000001")] // an export size that is negative as a signed number
    [InlineData("000000000000000800000008", "000000000000000400000008")] // a hole that overlaps the data, and leaves a gap
    public async Task An_impossible_reply_of_an_NBD_server_fails_the_request(string valid, string invalid)
    {
        using var target = new NbdTarget();

        Assert.False(await target.AcceptsAsync(Convert.FromHexString(Convert.ToHexString(target.Seeds().Last()).Replace(valid, invalid))));
    }

    static byte[] Ova(string descriptor)
    {
        using var archive = new MemoryStream();
        using (var tar = new TarWriter(archive))
        {
            var content = new MemoryStream(Encoding.UTF8.GetBytes(descriptor));
            tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, "vm.ovf") { DataStream = content });
        }
        return archive.ToArray();
    }
}
