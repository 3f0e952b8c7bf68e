using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

[Trait("suite", "guests")]
public sealed class LiveBackupTests
{
    [Fact]
    public async Task An_increment_reads_only_what_changed_across_snapshots_merges_and_a_restart()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        var (guest, to) = (pool.Guest, pool.Cluster.Run.At("backups"));
        await guest.StartAsync(pool.Host);
        await guest.WritesOnAsync(100);

        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c1");
        await pool.RunAsync(new GuestWork.Snapshot("s1"));
        await pool.RunAsync(new GuestWork.Resize(240 << 20));
        await pool.RunAsync(new GuestWork.Snapshot("s2"));
        var second = await pool.SpmAsync<BackupReply[]>($"volume backup db --to {to} --checkpoint c2 --since c1");
        await pool.RunAsync(new GuestWork.Merge("s1"));
        await pool.RunAsync(new GuestWork.Merge("s2"));
        await guest.QuitAsync();
        await guest.StartAsync(pool.Host);
        var before = guest.Writes;
        var third = await pool.SpmAsync<BackupReply[]>($"volume backup --guest vm --to {to} --checkpoint c3 --since c2");
        await guest.AskAsync("stop");

        int[] writes = [await RestoreAsync($"{to}/c1"), await RestoreAsync($"{to}/c1 {to}/c2"), await RestoreAsync($"{to}/c1 {to}/c2 {to}/c3")];
        Assert.InRange(writes[2], before, guest.Writes);
        // Each write lies in a cluster of its own.
        Assert.Equal(
            (Math.Min(writes[1] - writes[0], VerifyingGuest.Places) * 65536L, Math.Min(writes[2] - writes[1], VerifyingGuest.Places) * 65536L), (second[0].ReadBytes, third[0].ReadBytes));
        await NbdTool.RunAsync("qemu-img", "check", third[0].File);
        await pool.RefusedAsync($"volume restore {to}/c1 {to}/c3", "since checkpoint 'c2'");
        await File.AppendAllTextAsync(second[0].File, "x");
        await pool.RefusedAsync($"volume restore {to}/c1 {to}/c2", "checksum mismatch");
        await pool.RefusedAsync($"volume import {third[0].File} --format qcow2", "it is an increment");
        await pool.BackUpAsync(new GuestWork.Backup("c3"));
        await pool.RefusedAsync(new GuestWork.Backup("c9", Since: "c8"), "The disk has 'c1', 'c2', 'c3'.");
        await guest.KillAsync();
        await guest.StartAsync(pool.Host);
        await pool.RefusedAsync(new GuestWork.Backup("c4", Since: "c2"), "was lost or never existed");
        await pool.RefusedAsync(new GuestWork.Backup("c4", IdleSeconds: 0), "no client has polled");
        var served = await pool.SpmAsync<TaskReply>("volume backup db --serve --checkpoint c4");
        var (export, moment, copy) = (served.Guest!.Exports![0], guest.Writes, pool.Cluster.Run.At("pulled"));
        await guest.WritesOnAsync(50);
        await NbdTool.RunAsync("qemu-img", "convert", "-f", "raw", $"nbd+unix:///{export.Volume}?socket={export.Socket}", copy);
        await pool.SpmAsync($"task finish {served.Task}");
        Assert.InRange(VerifyingGuest.WritesIn([copy]), writes[2], moment);
        await pool.VerifyAsync();

        async Task<int> RestoreAsync(string backups)
        {
            await pool.SpmAsync($"volume restore {backups} --alias restored");
            var held = await pool.WritesInAsync("restored");
            await pool.Host.Client.AskAsync(new DeleteVolumeRequest("restored"));
            return held;
        }
    }
}
