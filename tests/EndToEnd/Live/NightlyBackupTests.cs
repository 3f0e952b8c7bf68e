using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Each host runs the same backup command every night, while the guest's life goes on by day.</summary>
[Trait("suite", "guests")]
public sealed class NightlyBackupTests
{
    const int Keep = 3, FullEvery = 4;

    /// <summary>For each checkpoint of 'db': the guest's writes before and after the backup, and the disk's size.</summary>
    readonly Dictionary<string, (int Least, int Most, long Size)> expected = [];
    LivePool pool = null!;
    TestNode host = null!;
    long size = 224 << 20;

    string Backups => pool.Cluster.Run.At("backups");

    [Fact(Explicit = true)]
    public Task A_week_of_backups_restores() => RunAsync("file", hosts: 1, ["none", "snapshot", "stop", "start", "disk", "kill", "resize"]);

    /// <summary>Eleven days repeat, so each meets different positions in a chain.</summary>
    [Theory(Explicit = true)]
    [InlineData("block")]
    public Task Sixty_nights_of_backups_restore(string kind)
    {
        string[] days = ["none", "snapshot", "resize", "migrate", "merge", "stop", "start", "snapshot", "migrate", "merge", "none"];
        return RunAsync(kind, hosts: 2,
            [.. Enumerable.Range(0, 60).Select(day => day switch { 10 or 33 or 54 => "kill", 43 => "disk", _ => days[day % 11] })]);
    }

    async Task RunAsync(string kind, int hosts, string[] days)
    {
        await using var started = pool = await LivePool.StartAsync(kind, hosts, ioTimeout: 3, "db");
        await pool.Guest.StartAsync(host = pool.Host);
        var (length, disks) = (FullEvery, 1);
        foreach (var (night, day) in days.Index())
        {
            await LiveAsync(day);
            var before = pool.Guest.Writes;
            List<BackupReply> written = [];
            foreach (var node in pool.Nodes)
            {
                written.AddRange(await SpmAsync<BackupReply[]>(
                    $"volume backup --all --auto --to={Backups} --keep {Keep} --full-every {FullEvery} --url {node.Url}"));
            }
            Assert.Equal(disks += day == "disk" ? 1 : 0, written.Count);
            var backup = written.Single(one => one.Alias == "db");
            // A guest that has time to rewrite all of its blocks would hide a change that an increment missed.
            await (day == "stop" ? Task.CompletedTask : pool.Guest.AskAsync("stop"));
            expected[backup.Checkpoint] = (before, pool.Guest.Writes + 1, size);
            length = length == FullEvery || day == "kill" || day == "start" && length == 1 ? 1 : length + 1;
            Assert.True(length == 1 == backup.Since is null, $"night {night}, after '{day}': {backup}");
            Assert.InRange(Stored("db").Length, Math.Min(night + 1, Keep), Keep + FullEvery - 1);
            Assert.InRange(Stored("data").Length, disks - 1, Keep + FullEvery - 1);
            // A backup is kept for at least that many nights, so each one is restored.
            if (night % Keep == 0)
            {
                await RestoreAllAsync();
            }
        }
        await RestoreAllAsync();
        Assert.Empty(expected);
        await pool.SpmAsync($"volume restore {Backups} --disk data --alias copy");
        await pool.SpmAsync($"volume export copy {pool.Cluster.Run.At("copy")} --format raw");
        await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", "read -P 7 0 1M", "-c", "read -P 0 1M 7M", pool.Cluster.Run.At("copy"));
        using var http = new HttpClient();
        Assert.Contains("spm_backup_age_seconds{disk=\"db\"", await http.GetStringAsync($"{host.Url}/metrics"));
    }

    string[] Stored(string disk) => Directory.GetFiles(Backups, $"{disk}-*.qcow2", SearchOption.AllDirectories);

    async Task RestoreAllAsync()
    {
        foreach (var kept in (await SpmAsync<BackupListEntry[]>($"backup verify {Backups}")).Where(one => one.Disk == "db"))
        {
            if (expected.Remove(kept.Checkpoint, out var then))
            {
                var restored = await SpmAsync<VolumeReply>(
                    $"volume restore {Backups} --disk db --checkpoint {kept.Checkpoint} --url {host.Url}");
                Assert.Equal(then.Size, restored.VirtualSizeBytes);
                Assert.InRange(await pool.WritesInAsync(restored.Volume), then.Least, then.Most);
                await host.Client.AskAsync(new DeleteVolumeRequest(restored.Volume));
            }
        }
    }

    async Task LiveAsync(string day)
    {
        var guest = pool.Guest;
        await (day == "start" ? Task.CompletedTask : guest.AskAsync("cont"));
        switch (day)
        {
            case "snapshot" or "merge" or "resize":
                await pool.SpmAsync(day == "snapshot" ? "snapshot create db --name s"
                    : day == "merge" ? "snapshot delete db s" : $"volume resize db {size += 8 << 20}");
                break;
            case "stop":
                await guest.WritesOnAsync();
                await guest.QuitAsync();
                await NodeCluster.WaitAsync("the disk is closed", async () => await host.Client.DeactivateAsync("db") is not null);
                return;
            case "kill" or "start":
                await (day == "kill" ? guest.KillAsync() : Task.CompletedTask);
                await Task.WhenAll((await host.Client.GuestsAsync()).Where(one => one.Name != "second")
                    .Select(gone => host.Client.ForgetGuestAsync(gone.Name)));
                await guest.StartAsync(host);
                break;
            case "migrate":
                host = pool.Nodes.Single(node => node != host);
                var qmp = await guest.BootAsync([await host.Client.PrepareMigrationAsync("db")], "-incoming", "defer");
                await SpmAsync<TaskReply>($"guest migrate --qmp {qmp} --via {LivePool.FreeAddress()} --url {host.Url}");
                break;
            case "disk":
                await AddDiskAsync();
                break;
        }
        await guest.WritesOnAsync();
    }

    /// <summary>A second guest, whose disk begins with 1 MiB of sevens.</summary>
    async Task AddDiskAsync()
    {
        await File.WriteAllBytesAsync(pool.Cluster.Run.At("sevens"), [.. Enumerable.Repeat((byte)7, 1 << 20)]);
        await pool.SpmAsync($"volume import {pool.Cluster.Run.At("sevens")} --format raw --alias data --size 8M");
        var (disk, qmp) = ((await host.Client.ActivateAsync("data", readOnly: false)).Disk!, pool.Cluster.Run.At("data.qmp"));
        await pool.Cluster.Children.StartAsync("data", "qemu-system-x86_64",
            ["-nodefaults", "-display", "none", "-m", "16", "-S", "-qmp", $"unix:{qmp},server=on,wait=off", .. disk.Qemu.Split(' ')]);
        await LivePool.WaitAsync("QEMU starts", () => File.Exists(qmp));
        await host.Client.WatchGuestAsync(new WatchGuestRequest(qmp, "second"));
    }

    static async Task<T> SpmAsync<T>(string line)
    {
        var (code, output, error) = await CliInProcess.RunAsync([.. line.Split(' '), "--json"], TestContext.Current.CancellationToken);
        Assert.True(code == 0, $"spm {line}: {error}{output}");
        return System.Text.Json.JsonSerializer.Deserialize<T>(output, WireJson.Options)!;
    }
}
