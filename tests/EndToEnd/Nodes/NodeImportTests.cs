using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Images;
using OvirtSpm.EndToEnd.Nbd;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Files of other programs through a running node.</summary>
[Trait("suite", "cluster")]
public sealed class NodeImportTests
{
    const int Size = 12 << 20;

    /// Of programs that it does not know QEMU calculates a smaller disk from cylinders and heads.
    [Fact]
    public async Task A_VHD_comes_in_to_its_last_byte_whoever_made_it()
    {
        DemoTools.Need("qemu-img", "qemu-storage-daemon");
        await using var cluster = await NodeCluster.CreateAsync();
        var spm = await cluster.StartAsync(1);
        await NodeCluster.LeaderAsync([spm]);
        var (disk, back) = (cluster.Run.At("disk"), cluster.Run.At("back"));
        var bytes = new byte[Size];
        new Random(1).NextBytes(bytes.AsSpan(Size - (3 << 20)));
        await File.WriteAllBytesAsync(disk, bytes, TestContext.Current.CancellationToken);
        foreach (var (kind, creator) in new[] { ("dynamic", "qemu"), ("dynamic", "vbox"), ("fixed", "vpc ") })
        {
            var name = $"{kind}-{creator.Trim()}";
            var vhd = cluster.Run.At(name);
            await NbdTool.RunAsync("qemu-img", "convert", "-f", "raw", "-O", "vpc", "-o", $"subformat={kind},force_size=on", disk, vhd);
            ImportExportTests.MadeBy(creator, vhd, both: kind == "dynamic");
            var import = await cluster.SpmAsync("volume", "import", vhd, "--format", "vhd", "--alias", name, "--url", spm.Url);
            Assert.True(import.ExitCode == 0, import.Errors);
            var export = await cluster.SpmAsync("volume", "export", name, back, "--format", "raw", "--force", "--url", spm.Url);
            Assert.True(export.ExitCode == 0, export.Errors);
            Assert.Equal(bytes, await File.ReadAllBytesAsync(back, TestContext.Current.CancellationToken));
        }
    }
}
