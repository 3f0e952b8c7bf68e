using System.Diagnostics;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Operations cost what their data costs, and skip nothing that has changed.</summary>
[Trait("suite", "guests")]
public sealed class TransferCostTests
{
    const long Mib = 1 << 20;

    LivePool pool = null!;

    [Theory]
    [InlineData("block", "cow")]
    [InlineData("file", "raw", Explicit = true)]
    public async Task Empty_space_is_neither_read_nor_written(string kind, string format)
    {
        var starting = LivePool.StartAsync(kind, hosts: 1, ioTimeout: 3);
        await using var started = pool = await LivePool.StartAsync(kind, hosts: 1, ioTimeout: 3);
        await using var other = await starting;
        var source = At("source");
        await NbdTool.RunAsync("qemu-img", "create", "-f", "raw", source, "2T");
        await NbdTool.RunAsync(
            "qemu-io", "-f", "raw", "-c", "write -P 1 0 15M", "-c", "write -P 2 1T 1M", "-c", "write -P 3 20M 4k", source);

        await CostsAsync(0, 16, $"volume import {source} --format raw --as {format} --alias a");
        await CostsAsync(16, 16, $"volume create --from a --format {format} --alias b");
        await CostsAsync(16, 0, $"volume backup b --to {At("backups")}");
        await CostsAsync(0, 16, $"volume restore {At("backups")} --as {format} --alias c");
        if (format == "cow")
        {
            await CostsAsync(16, 16, "volume compact c");
            await pool.SpmAsync("volume extend c 256M");
        }
        await CostsAsync(16, 0, $"volume export c {At("out")} --format qcow2");
        Assert.InRange(new FileInfo(At("out")).Length, 16 * Mib, 17 * Mib);
        await CostsAsync(16, 0, $"volume move c --to-url {other.Host.Url}");
        await other.SpmAsync($"volume export c {At("moved")} --format raw");
        await NbdTool.RunAsync("qemu-img", "compare", source, At("out"));
        await NbdTool.RunAsync("qemu-img", "compare", source, At("moved"));
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task G8_a_stopped_disk_with_subclusters_is_not_read_until_it_changes(string kind)
    {
        await using var started = pool = await LivePool.StartAsync(kind, hosts: 1, ioTimeout: 3, "db");
        await pool.SpmAsync("domain set --subclusters on");
        await WriteAsync("write -P 1 0 2M");
        Assert.Equal((2 * Mib, 0), (await BackUpAsync(), await BackUpAsync()));
        await WriteAsync("write -P 2 0 4k");
        Assert.Equal(2 * Mib, await BackUpAsync());

        // The merge changes the base without activating it for writing.
        await pool.SpmAsync("snapshot create db --name one");
        Assert.Contains("extended l2: true", await WriteAsync("write -P 3 8k 4k", "write -z 1020k 1028k", "info"));
        await pool.SpmAsync("volume compact db");
        await pool.SpmAsync("snapshot delete db one");
        Assert.InRange(await BackUpAsync(), Mib, 2 * Mib);
        Assert.Equal(0, await BackUpAsync());

        await pool.SpmAsync("volume delete db");
        await pool.SpmAsync($"volume restore {At("backups")}");
        Assert.Equal(Mib, await BackUpAsync());
        await WriteAsync("read -P 2 0 4k", "read -P 1 4k 4k", "read -P 3 8k 4k", "read -P 1 12k 1008k", "read -P 0 1020k 4M");

        await pool.SpmAsync("volume resize db 8G");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.AskAsync("stop");
        await pool.Guest.IoAsync("write -P 4 1G 1M");
        await BackUpAsync();
        await pool.Guest.IoAsync("discard 1G 1G");
        Assert.Equal(0, await BackUpAsync());
        await pool.SpmAsync($"volume restore {At("backups")} --alias trimmed");
        await pool.SpmAsync($"volume export trimmed {At("out")} --format raw");
        await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", "read -P 0 1G 1M", At("out"));
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_guest_survives_pulls_in_a_domain_with_subclusters(string kind)
    {
        await using var started = pool = await LivePool.StartAsync(kind, hosts: 1, ioTimeout: 3, "db");
        await pool.SpmAsync("domain set --subclusters on");
        await WriteAsync("write -P 1 8M 2M");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.AskAsync("stop");

        // A compaction continues from the snapshot of an interrupted one, so this write precedes its pull.
        await pool.SpmAsync($"snapshot create db --name {SnapshotLabel.Compaction}");
        await pool.Host.Client.AskAsync(new VolumeChange.Set { Volume = $"db@{SnapshotLabel.Compaction}", Temporary = true });
        await pool.Guest.IoAsync("write -P 2 8200k 4k");
        await pool.SpmAsync("volume compact db");

        await pool.SpmAsync("snapshot create db --name one");
        await pool.Guest.IoAsync("write -P 3 8208k 4k");
        if (await Record.ExceptionAsync(() => pool.SpmAsync("snapshot delete db one --pull")) is { } refused)
        {
            Assert.Contains("QEMU before 8.2", refused.Message);
            await pool.SpmAsync("snapshot delete db one");
        }
        await BackUpAsync();
        await pool.SpmAsync($"volume restore {At("backups")} --alias copy");
        await pool.SpmAsync($"volume export copy {At("out")} --format raw");
        await NbdTool.RunAsync(
            "qemu-io", "-f", "raw", "-c", "read -P 2 8200k 4k", "-c", "read -P 1 8204k 4k", "-c", "read -P 3 8208k 4k", At("out"));
    }

    string At(string name) => pool.Cluster.Run.At(name);

    async Task<long> BackUpAsync() => (await pool.SpmAsync<BackupReply[]>(
        $"volume backup db --auto --compress --speed 1G --full-every 99 --to {At("backups")}"))[0].ReadBytes;

    /// <summary>Runs qemu-io on the top volume, with the options that the node prints.</summary>
    async Task<string> WriteAsync(params string[] commands)
    {
        var top = (await pool.Host.Client.ActivateAsync("db", readOnly: false)).Disk!.BlockDevices[^1].Split(",backing=")[0];
        var output = await NbdTool.RunAsync("qemu-io", ["--image-opts", $"{top},backing=", .. commands.Select(one => $"--cmd={one}")]);
        await pool.Host.Client.DeactivateAsync("db");
        return output;
    }

    /// <summary>Bounds the node's I/O. The allowance is for metadata, and for lease renewals, which depend on the duration.</summary>
    async Task CostsAsync(int readMebibytes, int writtenMebibytes, string command)
    {
        long Counter(string name) =>
            long.Parse(File.ReadLines($"/proc/{pool.Host.Process.Pid}/io").First(line => line.StartsWith(name))[7..]);
        var (read, written, watch) = (Counter("rchar"), Counter("wchar"), Stopwatch.StartNew());
        await pool.SpmAsync(command);
        (read, written) = ((Counter("rchar") - read) / Mib, (Counter("wchar") - written) / Mib);
        Assert.True(
            read <= readMebibytes + 10 + watch.Elapsed.TotalSeconds && written <= writtenMebibytes + 3 && written >= writtenMebibytes,
            $"'{command}' read {read} MiB and wrote {written} MiB");
    }
}
