using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

[Trait("suite", "guests")]
public sealed class BackupDirectoryTests
{
    [Fact]
    public async Task Damage_a_second_backup_and_a_full_directory_are_reported_and_nothing_needed_is_pruned()
    {
        await using var pool = await LivePool.StartAsync("file", 1, ioTimeout: 3, "raw");
        using var small = await SmallFileSystem.MountAsync(24 << 20);
        var to = small.Path;
        var backup = $"volume backup raw --auto --to={to} --keep 2 --full-every 2 --checkpoint";
        string FileOf(string checkpoint) => Directory.GetFiles($"{to}/{checkpoint}", "raw-*.qcow2").Single();
        string Kept() => string.Concat(Directory.GetFiles(to, "raw-*.json", SearchOption.AllDirectories)
            .Select(file => Directory.GetParent(file)!.Name).Order());
        async Task<string> ChangeAsync(string command)
        {
            var disk = (await pool.Host.Client.ActivateAsync("raw", readOnly: false)).Socket;
            await NbdTool.RunAsync("qemu-io", "-f", "raw", "-d", "unmap", "-c", command, disk);
            await pool.Host.Client.DeactivateAsync("raw");
            return disk;
        }

        // A stopped disk's increment has what was discarded, and what was written after a resize.
        await ChangeAsync("write -P 1 4k 1M");
        await pool.SpmAsync($"volume backup raw --to={to} --checkpoint m");
        await pool.SpmAsync($"{backup} a");
        await ChangeAsync("discard 60k 300k");
        await pool.SpmAsync("volume extend raw 90M");
        var changed = await ChangeAsync("write -P 2 85M 512");
        Assert.Equal("a", (await pool.SpmAsync<BackupReply[]>($"{backup} b"))[0].Since);
        await NbdTool.RunAsync("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", FileOf("a"), FileOf("b"));
        await NbdTool.RunAsync("qemu-img", "compare", "-F", "raw", FileOf("b"), changed);

        using (File.Open(Directory.GetFiles($"{to}/.locks").Single(), FileMode.Open, FileAccess.ReadWrite, FileShare.None))
        {
            await pool.RefusedAsync($"{backup} x", "another backup of this disk");
        }

        // The newer chain is damaged, so the older one stays.
        await pool.SpmAsync($"{backup} c");
        await File.AppendAllTextAsync(FileOf("c"), "x");
        await pool.RefusedAsync($"{backup} d --skip-verify", "checksum mismatch");
        Assert.Equal("abcdm", Kept());

        Directory.Delete($"{to}/c", recursive: true);
        Assert.Contains("'c' is missing", (await CliSpm.RunAsync("backup", "verify", to)).Exits(1).Output);
        await pool.RefusedAsync($"volume restore {to}", "--checkpoint b");
        await pool.RefusedAsync($"{backup} e", "'c' is missing");
        Assert.Equal("abdem", Kept());

        await File.WriteAllTextAsync($"{to}/a/notes.json", "mine");
        await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{to}/killed/.raw-01234567.qcow2.89abcdef.part")}/lock", "");
        await pool.SpmAsync($"{backup} f");
        Assert.Equal(("efm", true, false), (Kept(), File.Exists($"{to}/a/notes.json"), Directory.Exists($"{to}/killed")));

        await ChangeAsync("write -P 3 0 30M");
        await pool.RefusedAsync($"{backup} g", "No space left");
        Assert.Equal(("efm", false), (Kept(), Directory.Exists($"{to}/g")));
    }

    [Fact]
    public async Task A_full_damaged_or_unmounted_directory_never_yields_a_backup_that_cannot_be_restored()
    {
        await using var pool = await LivePool.StartAsync("file", 1, ioTimeout: 3, "raw");
        var disk = (await pool.Host.Client.ActivateAsync("raw", readOnly: false)).Socket;
        await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", "write -P 1 0 4M", disk);
        await pool.Host.Client.DeactivateAsync("raw");
        var to = Directory.CreateDirectory(pool.Cluster.Run.At("backups")).FullName;
        var backup = $"volume backup raw --auto --to={to} --checkpoint";
        await NbdTool.RunAsync("mount", "-t", "tmpfs", "-o", "size=10M", "none", to);
        try
        {
            await pool.SpmAsync($"{backup} a");
            var file = Directory.GetFiles($"{to}/a", "*.qcow2").Single();
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
            await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", "write -P 9 1M 1", file);
            await pool.RefusedAsync($"{backup} b", "checksum mismatch");
            await pool.RefusedAsync($"{backup} c --full-every 1", "spm backup prune");
            Assert.Matches("raw +a .*would be", (await CliSpm.RunAsync("backup", "prune", to, "--keep=1", "--dry-run")).Exits(0).Output);
            Assert.True(File.Exists(file));
            Assert.Matches("(?s)pruned a.*full backup.*pruned b", await pool.SpmAsync($"{backup} c --full-every 1 --keep 1"));
        }
        finally
        {
            await NbdTool.RunAsync("umount", to);
        }

        await pool.RefusedAsync($"{backup} d", "is not mounted");
        await pool.RefusedAsync($"volume backup raw --to={to}/manual", "is not mounted");
        Assert.Empty(Directory.GetFileSystemEntries(to));
        await pool.SpmAsync($"{backup} d --new-directory");
        await pool.SpmAsync($"{backup} e");
        Directory.Delete(to, recursive: true);
        await pool.RefusedAsync($"{backup} f", "not the directory of the earlier backups");
    }

    [Fact]
    public async Task A_share_that_refuses_chmod_takes_backups()
    {
        Demo.DemoTools.Need("bindfs");
        await using var pool = await LivePool.StartAsync("file", 1, ioTimeout: 3, "raw");
        var to = Directory.CreateDirectory(pool.Cluster.Run.At("backups")).FullName;
        await NbdTool.RunAsync("bindfs", "--chmod-deny", Directory.CreateDirectory($"{to}.server").FullName, to);
        try
        {
            await pool.SpmAsync($"volume backup raw --auto --to={to}");
            Assert.Contains("verified", (await CliSpm.RunAsync("backup", "verify", to)).Exits(0).Output);
        }
        finally
        {
            await NbdTool.RunAsync("umount", "--lazy", to);
        }
    }
}
