using System.Net.Sockets;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Every live operation on disks with a <see cref="DiskTuning"/>.</summary>
/// <remarks><c>tests/debian13.sh soak TunedDiskTests</c> runs them with QEMU 10.</remarks>
[Trait("suite", "guests")]
public sealed class TunedDiskTests
{
    [Fact(Explicit = true)]
    public async Task A_backup_job_waits_for_its_node_so_that_it_cannot_end_during_a_pause()
    {
        await using var pool = await LivePool.StartAsync("file", 1, "db");
        await StartAsync(pool, "scsi iothread");
        var (command, status) = await HasOldQemuAsync(pool) ? ("job-finalize", "pending") : ("block-export-add", "running");
        var killing = pool.Guest.Relay.At(command, isRun: false, pool.Host.KillAsync);

        await pool.BeginAsync(new GuestWork.Backup("c1"));
        await killing;

        Assert.Equal(status, (await pool.Guest.AskAsync("query-jobs"))[0].GetProperty("status").GetString());
        await pool.Guest.AskAsync("stop");
        await pool.Guest.AskAsync("cont");
        await pool.RestartAsync(0);
        await pool.SettledAsync();
        await pool.Guest.WritesOnAsync();
        await pool.VerifyAsync();
    }

    [Theory(Explicit = true)]
    [InlineData("block", "scsi iothread multiqueue iotune")]
    [InlineData("file", "scsi iothread copy-on-read")]
    [InlineData("block", "iothread multiqueue copy-on-read throttle")]
    [InlineData("file", "sata throttle")]
    public async Task A_tuned_disk_survives_every_live_operation(string kind, string tuning)
    {
        var starting = LivePool.StartAsync(kind == "file" ? "block" : "file", 1);
        await using var pool = await LivePool.StartAsync(kind, 2, "db");
        await using var other = await starting;
        await StartAsync(pool, tuning);
        await pool.Guest.FillAsync();
        await ResizeAsync(pool);
        await BackUpAsync(pool);
        await LoseClientAsync(pool);
        await LoseNodeAsync(pool);
        await ChangeChainAsync(pool);
        await MoveAsync(pool, other);
        await MigrateAsync(pool, pool.Nodes[0]);
        await MigrateAsync(pool, pool.Host);
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_backup_whose_temporary_copy_does_not_fit_is_refused_and_an_increment_needs_no_such_room()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        await StartAsync(pool, "iothread");
        var to = pool.Cluster.Run.At("backups");
        await pool.Guest.IoAsync("write -q -P 7 70M 154M");
        await pool.SpmAsync("volume resize db 400M");
        await pool.Guest.IoAsync("write -q -P 7 224M 150M");
        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c1");
        await pool.SpmAsync("domain set --reserve 1M");
        var freeBytes = (await pool.Host.Client.AskAsync(new GetDomainRequest())).FreeBytes;
        await pool.SpmAsync($"volume create --alias filler --format raw --no-zero --size {(freeBytes >> 20) - 296}M");

        var full = $"volume backup db --to {to} --checkpoint c2";
        await (await HasOldQemuAsync(pool) ? pool.RefusedAsync(full, "needs a temporary copy") : pool.SpmAsync(full));
        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c3 --since c1");
        await pool.Guest.WritesOnAsync();
    }

    static async Task StartAsync(LivePool pool, string tuning)
    {
        pool.Guest.Tuning = new(tuning);
        await pool.Guest.StartAsync(pool.Host);
        if (pool.Guest.Tuning.Has("iotune"))
        {
            await pool.Guest.AskAsync("block_set_io_throttle", new Dictionary<string, object>
            {
                ["id"] = pool.Guest.Tuning.FirstDevice, ["iops"] = DiskTuning.IopsLimit, ["iops_rd"] = 0, ["iops_wr"] = 0,
                ["bps"] = 0, ["bps_rd"] = 0, ["bps_wr"] = 0,
            });
        }
    }

    static async Task ResizeAsync(LivePool pool)
    {
        const int ConfigurationChanged = 2;
        var guest = pool.Guest;
        // A running guest would acknowledge the interrupt.
        await guest.AskAsync("stop");
        await pool.RunAsync(new GuestWork.Resize(240 << 20));
        if (guest.Tuning.IsVirtioBlk)
        {
            var status = await guest.AskAsync("x-query-virtio-status", new { Path = $"/machine/peripheral/{guest.Tuning.FirstDevice}" });
            Assert.Equal(ConfigurationChanged, status.GetProperty("isr").GetInt32() & ConfigurationChanged);
        }
        var device = (await guest.AskAsync("query-block"))[1].GetProperty("inserted");
        Assert.Equal(240 << 20, device.GetProperty("image").GetProperty("virtual-size").GetInt64());
        guest.MayFailOnce = guest.Tuning.Has("scsi");
        await guest.AskAsync("cont");
        await guest.WritesOnAsync();
        Assert.Equal(guest.MayFailOnce, BootSectorGuest.Said(guest.Serial).Contains('!'));
    }

    /// <summary>A full backup, an increment, and an increment whose client reads the unchanged blocks, too.</summary>
    static async Task BackUpAsync(LivePool pool)
    {
        var (guest, to, copy) = (pool.Guest, pool.Cluster.Run.At("backups"), pool.Cluster.Run.At("pulled"));
        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c1");
        await guest.WritesOnAsync();
        var before = guest.Writes;
        var increment = await pool.SpmAsync<BackupReply[]>($"volume backup db --to {to} --checkpoint c2 --since c1");
        var after = guest.Writes;
        Assert.InRange(increment[0].ReadBytes, 1, VerifyingGuest.Places * 65536L);
        await pool.SpmAsync($"volume restore {to}/c1 {to}/c2 --alias restored");
        Assert.InRange(await pool.WritesInAsync("restored"), before, after + 1);
        await pool.Host.Client.AskAsync(new DeleteVolumeRequest("restored"));

        var served = await ServeAsync(pool, new GuestWork.Backup("c3", Since: "c2"));
        var (export, moment) = (served.Guest!.Exports![0], guest.Writes);
        await guest.WritesOnAsync();
        await NbdTool.RunAsync("qemu-img", "convert", "-f", "raw", $"nbd+unix:///{export.Volume}?socket={export.Socket}", copy);
        Assert.Null((await pool.UntilAsync(await pool.Host.Client.FinishBackupAsync(served.Task))).Error);
        Assert.InRange(VerifyingGuest.WritesIn([copy]), after, moment + 1);
    }

    /// <summary>The client's connection closes without a request to disconnect, as when it is killed.</summary>
    static async Task LoseClientAsync(LivePool pool)
    {
        var served = await ServeAsync(pool, new GuestWork.Backup("c4", Since: "c3") { ReadsOnlyChanges = true });
        (await ConnectAsync(served.Guest!.Exports![0])).Dispose();
        await pool.Guest.WritesOnAsync();
        await pool.SpmAsync($"task cancel {served.Task}");
        await pool.SettledAsync();
    }

    /// <summary>The node is killed when QEMU has started the job, and again while a client is connected.</summary>
    static async Task LoseNodeAsync(LivePool pool)
    {
        var killing = pool.Guest.Relay.At("transaction", isRun: true, pool.Host.KillAsync);
        await pool.BeginAsync(new GuestWork.Backup("c5", Since: "c3") { ReadsOnlyChanges = true });
        await killing;
        await pool.RestartAsync(1);
        await pool.SettledAsync();

        var served = await ServeAsync(pool, new GuestWork.Backup("c5"));
        using var client = await ConnectAsync(served.Guest!.Exports![0]);
        await pool.Host.KillAsync();
        await pool.RestartAsync(1);
        await pool.SettledAsync();
        await pool.Guest.WritesOnAsync();
        await pool.BackUpAsync(new GuestWork.Backup("c5", Since: "c3"));
    }

    static async Task ChangeChainAsync(LivePool pool)
    {
        GuestWork[] steps =
        [
            new GuestWork.Snapshot("s1"), new GuestWork.Snapshot("s2"), new GuestWork.Snapshot("s3"),
            new GuestWork.Merge("s2"), new GuestWork.Merge("s3", Pull: true), new GuestWork.Merge("s1"),
        ];
        foreach (var step in steps)
        {
            await pool.RunAsync(step);
            await pool.Guest.WritesOnAsync();
        }
        await pool.SpmAsync("disk compact db");
    }

    static async Task MoveAsync(LivePool pool, LivePool other)
    {
        if (pool.Guest.Tuning.Has("iothread") && pool.Guest.Tuning.Has("throttle") && await HasOldQemuAsync(pool))
        {
            await pool.RefusedAsync(new GuestWork.Move(other.Host.Url), "while the guest is off");
            return;
        }
        await pool.RunAsync(new GuestWork.Move(other.Host.Url));
        await pool.Guest.WritesOnAsync();
        await other.RunAsync(new GuestWork.Move(pool.Host.Url) { Disks = ["db"] });
    }

    static async Task<bool> HasOldQemuAsync(LivePool pool) =>
        (await pool.Guest.AskAsync("query-version")).GetProperty("qemu").GetProperty("major").GetInt32() < 9;

    static async Task MigrateAsync(LivePool pool, TestNode to)
    {
        var (source, prepared) = (pool.Guest.Process, await to.Client.PrepareMigrationAsync("db"));
        var qmp = await pool.Guest.BootAsync([prepared], "-incoming", "defer");
        var ended = await pool.Cluster.SpmAsync("guest", "migrate", "--qmp", qmp, "--via", LivePool.FreeAddress(), "--url", to.Url);
        Assert.True(ended.ExitCode == 0, ended.Errors);
        await pool.Guest.WritesOnAsync();
        await source.WaitForExitAsync(default).WaitAsync(Hang.Limit);
    }

    static async Task<TaskReply> ServeAsync(LivePool pool, GuestWork.Backup work)
    {
        var task = await pool.UntilAsync(await pool.BeginAsync(work), now => now.Guest?.Exports is not null);
        Assert.False(task.HasEnded, task.Error);
        return task;
    }

    /// <summary>Opens the export with NBD_OPT_EXPORT_NAME.</summary>
    static async Task<NetworkStream> ConnectAsync(BackupExport export)
    {
        const int GreetingBytes = 18, ExportBytes = 10;
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(export.Socket));
        var stream = new NetworkStream(socket, ownsSocket: true);
        var name = System.Text.Encoding.ASCII.GetBytes(export.Volume);
        await stream.WriteAsync((byte[])[0, 0, 0, 3, .. "IHAVEOPT"u8, 0, 0, 0, 1, 0, 0, 0, (byte)name.Length, .. name]);
        await stream.ReadExactlyAsync(new byte[GreetingBytes + ExportBytes]);
        return stream;
    }
}
