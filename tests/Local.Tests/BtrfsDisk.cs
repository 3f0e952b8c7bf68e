using OvirtSpm.Contracts;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Storage.Local.Templates;
using OvirtSpm.Tests.Doubles;

[assembly: AssemblyFixture(typeof(OvirtSpm.Local.Tests.BtrfsDisk))]

namespace OvirtSpm.Local.Tests;

/// <summary>A btrfs file system in a file, mounted while the tests run. Each test has a domain in a directory of its own. At the end btrfs itself looks for damage.</summary>
public sealed class BtrfsDisk : IDisposable
{
    readonly string folder = Directory.CreateTempSubdirectory("spm-btrfs-").FullName;
    readonly string? absent;
    int count;

    public BtrfsDisk()
        : this("8G")
    {
    }

    internal BtrfsDisk(string size)
    {
        try
        {
            Tool.Run("truncate", "-s", size, Image);
            Tool.Run("mkfs.btrfs", "-q", Image);
            Directory.CreateDirectory(Mount);
            Tool.Run("mount", "-o", "loop,noatime", Image, Mount);
        }
        catch (Exception missing) when (missing is System.ComponentModel.Win32Exception or Xunit.Sdk.XunitException)
        {
            absent = $"btrfs: {missing.Message.ReplaceLineEndings(" ")} It needs root, a kernel with btrfs, loop devices, and the package btrfs-progs";
        }
    }

    string Image => $"{folder}/disk";

    public string Mount => $"{folder}/mnt";

    /// <summary>Beside the file system, on another one.</summary>
    public string Outside(string name) => $"{folder}/{name}";

    /// <returns>The directory of a new domain.</returns>
    internal async Task<string> NewDomainAsync(StoreSettings? settings = null, Guid? uuid = null)
    {
        Assert.SkipWhen(absent is not null, absent ?? "");
        var path = $"{Mount}/d{Interlocked.Increment(ref count)}";
        Directory.CreateDirectory(path);
        await BtrfsDomain.CreateAsync(path, new BtrfsDomain.Options(uuid ?? Guid.NewGuid(), settings ?? StoreSettings.Default, null, false, Kept));
        return path;
    }

    internal string Kept => Outside("kept");

    internal async Task<OwnedPool> OwnAsync(ITemplateSources? templates = null, StoreSettings? settings = null) => await OwnAsync(await NewDomainAsync(settings), templates);

    internal async Task<OwnedPool> OwnAsync(string path, ITemplateSources? templates = null)
    {
        var store = await BtrfsStore.OpenAsync(path, null, CancellationToken.None, Kept);
        var ports = new LocalPorts(
            "host1", templates ?? new ScriptedTemplates(), new LocalFiles(), disks => new QemuImager(disks, new UnixVolumeServer(), folder, TimeProvider.System), new SystemChoice(), TimeProvider.System);
        return new OwnedPool(store, new LocalStoragePool(store, ports), path);
    }

    public void Dispose()
    {
        if (absent is null)
        {
            Tool.Run("umount", Mount);
            // Of a file that no kernel has any more: all that the tests did, and where they were killed, left it whole.
            Tool.Run("btrfs", "check", "--readonly", Image);
        }
        Directory.Delete(folder, recursive: true);
    }
}

/// <summary>A domain, owned by the test.</summary>
sealed record OwnedPool(BtrfsStore Store, LocalStoragePool Pool, string Path) : IAsyncDisposable
{
    public Task<VolumeReply> CreateAsync(string? alias = null, long size = 64 << 20, string? parent = null, string format = "raw") =>
        Pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, parent is null ? size : 0, format, alias, Parent: parent));

    public string PathOf(VolumeReply volume) => Store.PathOf(Pool.FindAsync(volume.Volume).Result);

    public async Task<VolumeReply> InfoAsync(string volume) => await Pool.AskAsync(new GetVolumeRequest(volume));

    public ValueTask DisposeAsync() => Store.DisposeAsync();
}
