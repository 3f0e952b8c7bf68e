using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Local;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests;

/// Where a domain may be made, and who owns it.
[Trait("suite", "local")]
public class BtrfsDomainTests(BtrfsDisk disk)
{
    [Fact]
    public async Task A_domain_is_made_on_btrfs_only_once_and_on_nothing_that_is_in_use()
    {
        var path = await disk.NewDomainAsync();
        await RefusedAsync("already contains a domain", path);
        var elsewhere = Directory.CreateDirectory(disk.Outside($"{Guid.NewGuid():n}")).FullName;
        await RefusedAsync("Specify a directory on btrfs, or use --device DEV", elsewhere);
        await RefusedAsync("does not exist", elsewhere + "/nothing");
        await RefusedAsync("is on the same disk as the domain", disk.Mount, homes: disk.Mount);
        await RefusedAsync("specify the absolute path of an existing directory", path + "2", homes: "homes");

        var device = Tool.Run("findmnt", "-n", "-o", "SOURCE", disk.Mount).Trim();
        await RefusedAsync("is in use on this host", elsewhere, device, wipe: true);
        var file = disk.Outside($"{Guid.NewGuid():n}");
        Tool.Run("truncate", "-s", "300M", file);
        Tool.Run("mkfs.ext4", "-q", file);
        await RefusedAsync("--wipe overwrites them", elsewhere, file);
        File.WriteAllText(elsewhere + "/mine", "");
        await RefusedAsync("is not empty", elsewhere, file);
    }

    [Fact]
    public async Task One_process_owns_a_domain_and_keeps_its_file_system_writable()
    {
        var path = await disk.NewDomainAsync();
        await using (await BtrfsStore.OpenAsync(path, "http://127.0.0.1:7402", CancellationToken.None, disk.Kept))
        {
            Assert.Contains("connect to it with --url http://127.0.0.1:7402",
                (await Assert.ThrowsAsync<Refusal>(() => BtrfsStore.OpenAsync(path, null, CancellationToken.None, disk.Kept))).Message);
            Assert.Contains("Stop that one first", (await Assert.ThrowsAsync<Refusal>(() => BtrfsStore.OpenAsync(path, "http://127.0.0.1:7403", CancellationToken.None, disk.Kept))).Message);
            // As a container manager may do when it ends.
            Assert.NotEqual(0, Tool.Try("mount", "-o", "remount,ro", disk.Mount).Code);
        }
        // Commands wait for each other.
        var first = await BtrfsStore.OpenAsync(path, null, CancellationToken.None, disk.Kept);
        var second = BtrfsStore.OpenAsync(path, null, CancellationToken.None, disk.Kept);
        Assert.False(second.IsCompleted);
        await first.DisposeAsync();
        await (await second).DisposeAsync();
    }

    [Fact]
    public async Task A_removed_domain_leaves_what_is_not_its_own()
    {
        var path = await disk.NewDomainAsync();
        await using (var pool = await disk.OwnAsync(path))
        {
            await pool.CreateAsync("a");
            await pool.Pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "a" });
        }
        File.WriteAllText(path + "/mine", "x");
        Assert.Contains("Add --yes", (await Assert.ThrowsAsync<Refusal>(() => BtrfsDomain.RemoveAsync(path, yes: false, CancellationToken.None))).Message);
        await BtrfsDomain.RemoveAsync(path, yes: true, CancellationToken.None);
        Assert.Equal([path + "/mine"], Directory.EnumerateFileSystemEntries(path));
    }

    static Task RefusedAsync(string why, string path, string? device = null, bool wipe = false, string? homes = null) =>
        Refusals.RefusedAsync(why, () => BtrfsDomain.CreateAsync(
            path, new BtrfsDomain.Options(Guid.NewGuid(), new StoreSettings(null, SpaceTags.Default, homes), device, wipe)));
}
