using OvirtSpm.Linux.Tests;
using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Local;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Btrfs;

/// <summary>A new btrfs in a file, mounted for one test, with a domain on it.</summary>
internal sealed class BtrfsMount : IAsyncDisposable
{
    readonly ScratchFile disk = new(1L << 30);

    BtrfsMount() => Path = disk.Beside("domain");

    public string Path { get; }

    public string Beside(string name) => disk.Beside(name);

    public static async Task<BtrfsMount> CreateAsync()
    {
        if (Environment.UserName != "root")
        {
            Assert.Skip("btrfs: only root mounts file systems, package btrfs-progs");
        }
        if (!File.Exists("/usr/sbin/mkfs.btrfs") && !File.Exists("/sbin/mkfs.btrfs") && !File.Exists("/usr/bin/mkfs.btrfs"))
        {
            Assert.Skip("btrfs: mkfs.btrfs is not installed, package btrfs-progs");
        }
        var made = new BtrfsMount();
        Directory.CreateDirectory(made.Path);
        Tool.Run("mkfs.btrfs", "-q", made.disk.Path);
        if (Tool.Try("mount", "-o", "loop,noatime", made.disk.Path, made.Path) is { Code: not 0 } refused)
        {
            made.disk.Dispose();
            Assert.Skip($"btrfs: this machine mounts no file as btrfs ({refused.Errors.Trim()}), package btrfs-progs");
        }
        try
        {
            await BtrfsDomain.CreateAsync(made.Path, new BtrfsDomain.Options(Guid.NewGuid(), StoreSettings.Default, null, false));
            return made;
        }
        catch
        {
            await made.DisposeAsync();
            throw;
        }
    }

    public Task<BtrfsStore> OpenAsync() => BtrfsStore.OpenAsync(Path, null, TestContext.Current.CancellationToken, Beside("kept"));

    public ValueTask DisposeAsync()
    {
        TestMount.End(Path);
        disk.Dispose();
        return ValueTask.CompletedTask;
    }
}
