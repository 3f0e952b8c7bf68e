using System.Globalization;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Linux;

namespace OvirtSpm.EndToEnd.Images;

/// A copy or a download that broke off. QEMU reads what is missing as zeros, so it is no help: it only tells here what would have been lost.
[Trait("suite", "formats")]
public sealed class CutOffTests
{
    static readonly long[] cuts = [1, 100, 511, 512, 1000, 4096, 8191, 40_000, 65_536, 70_000, 200_000, 1_000_000];

    public static TheoryData<string, DiskFormat, string> Kinds => new()
    {
        { "qcow2", DiskFormat.Qcow2, "" },
        { "qcow2", DiskFormat.Qcow2, "compat=0.10,cluster_size=512" },
        { "qcow2", DiskFormat.Qcow2, "cluster_size=2M" },
        { "qcow2", DiskFormat.Qcow2, "extended_l2=on,cluster_size=128k" },
        { "qcow2", DiskFormat.Qcow2, "preallocation=metadata" },
        { "qcow2", DiskFormat.Qcow2, "lazy_refcounts=on" },
        { "qcow2", DiskFormat.Qcow2, "compression_type=zlib -c" },
        { "qcow2", DiskFormat.Qcow2, "compression_type=zstd -c" },
        { "vmdk", DiskFormat.Vmdk, "subformat=monolithicSparse" },
        { "vmdk", DiskFormat.Vmdk, "subformat=streamOptimized" },
        { "vpc", DiskFormat.Vpc, "subformat=dynamic,force_size=on" },
        { "vpc", DiskFormat.Vpc, "subformat=fixed,force_size=on" },
    };

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task What_would_lose_data_is_refused_and_what_is_whole_is_taken(string name, DiskFormat format, string options)
    {
        using var files = new CliScratch();
        foreach (var sectors in new[] { 6144, 6144 + 77 })
        {
            var (disk, whole, cut, read) = (files.PathOf("disk"), files.PathOf("whole"), files.PathOf("cut"), files.PathOf("read"));
            var bytes = Disk(sectors * 512);
            await File.WriteAllBytesAsync(disk, bytes, TestContext.Current.CancellationToken);
            string[] given = options.Length == 0 ? [] : ["-o", .. options.Split(' ')];
            await CliTool.RunAsync("qemu-img", ["convert", "-f", "raw", "-O", name, .. given, disk, whole]);
            Assert.Equal(new SourceCheck.Whole(bytes.Length), await ReadAsync(whole, format));

            var length = new FileInfo(whole).Length;
            foreach (var less in cuts.Where(less => less < length))
            {
                File.Copy(whole, cut, overwrite: true);
                using (var file = File.OpenWrite(cut))
                {
                    file.SetLength(length - less);
                }
                if (await ReadAsync(cut, format) is SourceCheck.Whole)
                {
                    await CliTool.RunAsync("qemu-img", "convert", "-f", name, "-O", "raw", cut, read);
                    var kept = await File.ReadAllBytesAsync(read, TestContext.Current.CancellationToken);
                    Assert.True(bytes.AsSpan().SequenceEqual(kept), $"{less} bytes less are taken, and data is lost");
                }
            }
        }
    }

    static async Task<SourceCheck> ReadAsync(string path, DiskFormat format)
    {
        using var file = ImageFile.Open(path);
        return await SourceHeader.ReadAsync(file, format);
    }

    /// <summary>Text that compresses, a hole, and bytes up to the end that do not.</summary>
    static byte[] Disk(int length)
    {
        var disk = new byte[length];
        for (var at = 0; at < 1 << 20; at += 8)
        {
            System.Text.Encoding.ASCII.GetBytes(at.ToString("d7", CultureInfo.InvariantCulture)).CopyTo(disk, at);
        }
        new Random(length).NextBytes(disk.AsSpan(2 << 20));
        return disk;
    }
}
