using System.Security.Cryptography;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.EndToEnd.Images;

[Trait("suite", "local")]
public sealed class TemporaryStorageTests
{
    [Fact]
    public async Task Unpacking_fails_if_an_overcommitted_file_system_loses_its_writes()
    {
        DemoTools.NeedRoot();
        using var small = await SmallFileSystem.MountAsync(16 << 20);
        var (image, mounted) = ($"{small.Path}/image", Directory.CreateDirectory($"{small.Path}/mounted").FullName);
        await NbdTool.RunAsync("mkfs.ext4", "-q", "-N", "100", "-O", "^has_journal", image, "600M");
        await NbdTool.RunAsync("mount", "-o", "loop,errors=continue", image, mounted);
        using var file = new SparseFile($"{mounted}/disk", "disk.raw", 0);
        using var source = new MemoryStream(RandomNumberGenerator.GetBytes(32 << 20));
        var unpacking = new Unpacking(source, "disk.raw", null, _ => { }, CancellationToken.None);

        var refused = await Assert.ThrowsAsync<Refusal>(() => unpacking.WriteAsync(file, mayBeCompressed: false));

        Assert.Contains("Repair that storage, or set TMPDIR", refused.Message);
    }
}
