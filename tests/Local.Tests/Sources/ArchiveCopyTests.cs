using System.Text;
using OvirtSpm.Storage.Local.Sources.Trees;

namespace OvirtSpm.Local.Tests.Sources;

/// Archives as bytes, since .NET's writer refuses what these tests are about.
public sealed class ArchiveCopyTests
{
    [Fact]
    public async Task An_ACL_with_a_newline_and_a_large_owner_reach_tar_and_the_ACL_also_as_text()
    {
        // user::rwx, group:10:r-x
        const string Acl = "\u0002\0\0\0" + "\u0001\0\u0007\0\0\0\0\0" + "\u0008\0\u0005\0\n\0\0\0";
        var records = Record("SCHILY.xattr.system.posix_acl_access", Acl) + Record("uid", "4294967294");

        var copy = await CopyAsync([.. Member('x', "pax", records), .. Member('0', "bin/sh", "sh")]);

        var expected = records + Record("SCHILY.acl.access", "user::rwx,group:10:r-x");
        Assert.Equal([.. Member('x', "pax", expected), .. Member('0', "bin/sh", "sh"), .. new byte[1024]], copy);
    }

    [Theory]
    [InlineData('5', "etc")]
    [InlineData('0', "etc/")]
    [InlineData('6', "fifo")]
    public async Task Content_that_tar_would_take_for_headers_is_refused(char type, string name) =>
        await Assert.ThrowsAsync<InvalidDataException>(
            () => CopyAsync(Member(type, name, Encoding.Latin1.GetString(Member('0', "../x", "")))));

    [Fact]
    public async Task A_name_that_tar_would_end_at_a_NUL_is_refused() =>
        await Assert.ThrowsAsync<InvalidDataException>(
            () => CopyAsync([.. Member('x', "pax", Record("path", "..\0x")), .. Member('0', "x", "")]));

    static async Task<byte[]> CopyAsync(byte[] members)
    {
        using MemoryStream from = new([.. members, .. new byte[1024]]), to = new();
        Assert.Null(await ArchiveCopy.RunAsync(new ArchivePipe(from, to), new TreeRules(allowDevices: false), CancellationToken.None));
        return to.ToArray();
    }

    /// <remarks>For records of 10 to 99 bytes.</remarks>
    static string Record(string key, string value) => $"{key.Length + value.Length + 5} {key}={value}\n";

    static byte[] Member(char type, string name, string content)
    {
        var block = new byte[TarHeader.Bytes];
        Encoding.ASCII.GetBytes(name, block);
        block[156] = (byte)type;
        var padding = new byte[TarHeader.Padded(content.Length) - content.Length];
        return [.. new TarHeader(block).WithSize(content.Length).Block, .. Encoding.Latin1.GetBytes(content), .. padding];
    }
}
