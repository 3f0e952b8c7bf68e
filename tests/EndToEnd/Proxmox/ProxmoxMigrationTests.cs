using System.Diagnostics;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Qemu;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxMigrationTests
{
    /// <summary>The EFI disk and the TPM state, if the VM has them.</summary>
    string[] firmware = [];

    [Fact]
    public async Task Disks_follow_a_migration_and_nothing_else()
    {
        await using var cluster = await ProxmoxCluster.StartAsync();
        var (home, away) = (cluster.Other, cluster.Spm);
        string[] disks = [await home.AllocateAsync(80), await home.AllocateAsync(80, format: "raw")];
        using var guest = new LiveMachine(cluster.Nodes, disks);
        await cluster.AssignAsync(home);
        // An idle attachment gives way, and an open one does not.
        await away.CallAsync("activate", disks[0]);
        var qemu = await BootAsync(guest, home);
        await guest.WritesOnAsync();
        await away.RefusedAsync($"{home.Name}.*Stop or migrate", "activate", disks[0]);
        await away.RefusedAsync($"{home.Name}.*Stop or migrate", "vdisk_free", disks[0]);
        await home.RefusedAsync("raw.*Stop the VM", "volume_resize", disks[1], 1 << 30, 1);

        await CancelMigrationAsync(guest, home, away);
        qemu = await MigrateAsync(cluster, guest, qemu, home, away);
        await away.CallAsync("live_snapshot", disks[0], "away");
        qemu = await MigrateToSilentTargetAsync(cluster, guest, qemu, away, home);
        var thin = await home.AllocateAsync(80);
        await home.CallAsync("activate", thin);
        await home.CallAsync("live_move", disks[1], 1, thin);
        await home.CallAsync("vdisk_free", disks[1]);
        disks[1] = thin;
        await guest.WritesOnAsync();
        Assert.True(await qemu.EndAsync(Hang.Limit));
        var writes = await WritesAsync();
        Assert.InRange(writes, guest.Writes, guest.Writes + 1);
        await RunWithoutMigrationAsync(guest, home, away);
        Assert.Equal(writes, await WritesAsync());

        async Task<int> WritesAsync() =>
            VerifyingGuest.WritesIn([await cluster.ExportAsync(disks[0]), await cluster.ExportAsync(disks[1])]);
    }

    [Theory(Explicit = true)]
    [InlineData(9)]
    [InlineData(10, Explicit = true)]
    public async Task A_VM_with_an_EFI_disk_and_TPM_state_survives_a_restart_of_the_node_and_migrates(int machine)
    {
        QemuTool.Need("swtpm", "swtpm");
        await using var cluster = await ProxmoxCluster.StartAsync();
        var (home, away) = (cluster.Other, cluster.Spm);
        await Task.WhenAll(home.CallAsync("machine", machine), away.CallAsync("machine", machine));
        await cluster.AssignAsync(home);
        var (efi, tpm) = ($"{await home.CallAsync("vdisk_alloc", "san", 100, "qcow2", null, 528)}", await home.AllocateAsync(4));
        firmware = [efi, tpm];
        await home.IoAsync(efi, "write -P 7 0 528k");
        await home.IoAsync(tpm, "write -P 8 1M 256k");
        string[] disks = [await home.AllocateAsync(80), await home.AllocateAsync(80)];
        using var guest = new LiveMachine(cluster.Nodes, disks);
        var qemu = await BootAsync(guest, home);
        await guest.WritesOnAsync();
        var moved = await home.AllocateAsync(80);
        await home.CallAsync("activate", moved);
        await home.CallAsync("live_move", disks[0], 0, moved);
        disks[0] = moved;

        await RestartUnderRequestsAsync(guest, home);
        await NodeCluster.AcquaintedAsync([home.Node, away.Node]);
        await home.CallAsync("live_snapshot", efi, "home", "efidisk");
        await home.CallAsync("live_snapshot", tpm, "home", "tpmstate");
        await away.RefusedAsync("shares data with a snapshot", "firmware", efi, tpm);
        await CleanUpAsync(away);
        await CancelMigrationAsync(guest, home, away);
        qemu = await MigrateAsync(cluster, guest, qemu, home, away);
        await away.CallAsync("live_snapshot", tpm, "away", "tpmstate");
        qemu = await MigrateAsync(cluster, guest, qemu, away, home);
        Assert.True(await qemu.EndAsync(Hang.Limit));
        await CleanUpAsync(home);

        await home.IoAsync(efi, "read -P 7 0 528k");
        await home.IoAsync(tpm, "read -P 8 1M 256k");
        var state = await File.ReadAllBytesAsync(await cluster.ExportAsync(tpm));
        // The magic number of swtpm's state file.
        Assert.Equal("nilmptws"u8, state.AsSpan(0, 8));
        await cluster.CheckImageAsync(tpm);
        var writes = VerifyingGuest.WritesIn([await cluster.ExportAsync(disks[0]), await cluster.ExportAsync(disks[1])]);
        Assert.InRange(writes, guest.Writes, guest.Writes + 1);
    }

    /// <summary>The guest waits for one disk at a time, so each disk gets a further request while the node is down.</summary>
    static async Task RestartUnderRequestsAsync(LiveMachine guest, ProxmoxHost host)
    {
        await guest.AskAsync("stop");
        await host.Node.EndAsync();
        foreach (var device in new[] { "virtio0/virtio-backend", "virtio1/virtio-backend", "/machine/system.flash1" })
        {
            await guest.AskAsync("human-monitor-command", new { CommandLine = $"qemu-io -d {device} \"aio_read -q 0 512k\"" });
        }
        await guest.AskAsync("cont");
        host.Node = await host.Node.RestartAsync(keepsPort: true);
        await guest.WritesOnAsync();
        Assert.All((await host.CallAsync("qmp", "query-blockstats")).AsArray(), device =>
            Assert.Equal(0, (int)device!["stats"]!["failed_rd_operations"]!));
    }

    async Task CleanUpAsync(ProxmoxHost host)
    {
        await (File.Exists($"{host.Folder}/qsd-100.pid") ? host.CallAsync("stop_tpm") : Task.CompletedTask);
        await host.CallAsync("deactivate", [.. (await host.CallAsync("list", 100)).AsArray().Select(disk => $"{disk!["volid"]}")]);
    }

    async Task<ChildProcess> BootAsync(LiveMachine guest, ProxmoxHost host, params string[] more)
    {
        var devices = firmware is [] ? [] : (await host.CallAsync("firmware", [.. firmware])).AsArray();
        await guest.BootAsync([], [.. await host.PrepareAsync(guest.Disks), .. devices.Select(argument => $"{argument}"), .. more]);
        await host.ListensAsync();
        return guest.Process;
    }

    async Task BeginMigrationAsync(LiveMachine guest, ProxmoxHost from, ProxmoxHost to, long bytesPerSecond)
    {
        await from.CallAsync("prepare_migration", to.Name);
        var uri = LivePool.FreeAddress();
        await BootAsync(guest, to, "-incoming", uri, "-S");
        await from.CallAsync("qmp", "migrate-set-parameters", new Dictionary<string, long> { ["max-bandwidth"] = bytesPerSecond });
        await from.CallAsync("qmp", "migrate", new { uri });
    }

    static Task UntilAsync(ProxmoxHost host, string status) => NodeCluster.WaitAsync(
        $"the migration is {status}", async () => $"{(await host.CallAsync("qmp", "query-migrate"))["status"]}" == status);

    /// <summary>In the order of Proxmox VE, which resumes the target before it stops the source.</summary>
    async Task<ChildProcess> MigrateAsync(
        ProxmoxCluster cluster, LiveMachine guest, ChildProcess source, ProxmoxHost from, ProxmoxHost to)
    {
        await BeginMigrationAsync(guest, from, to, bytesPerSecond: 1 << 30);
        await UntilAsync(from, "completed");
        await cluster.AssignAsync(to);
        await to.CallAsync("qmp", "cont");
        var stopping = Stopwatch.StartNew();
        Assert.True(await source.EndAsync(Hang.Limit));
        await CleanUpAsync(from);
        NodeCluster.Report($"figure: the source of a migration exited and was detached in {stopping.Elapsed.TotalSeconds:0.00} s");
        await guest.WritesOnAsync();
        await DetachedAsync(from);
        return guest.Process;
    }

    /// <summary>The node reaches the target's QMP socket only after the source has exited, and the guest has begun to write.</summary>
    async Task<ChildProcess> MigrateToSilentTargetAsync(
        ProxmoxCluster cluster, LiveMachine guest, ChildProcess source, ProxmoxHost from, ProxmoxHost to)
    {
        await from.CallAsync("prepare_migration", to.Name);
        var (uri, socket) = (LivePool.FreeAddress(), $"{to.Folder}/100.qmp");
        var arguments = (await to.PrepareAsync(guest.Disks)).Select(one => one.Replace(socket, $"{socket}~", StringComparison.Ordinal));
        await guest.BootAsync([], [.. arguments, "-incoming", uri, "-S"]);
        await guest.AskAsync("query-status");
        await from.CallAsync("qmp", "migrate", new { uri });
        await UntilAsync(from, "completed");
        await cluster.AssignAsync(to);
        Assert.True(await source.EndAsync(Hang.Limit));
        await guest.AskAsync("cont");
        await NodeCluster.WaitAsync("a write is held", async () =>
            (await to.Node.Client.StatusAsync()).Active.Any(volume => volume.HeldWrites > 0));
        // The node claims the disks several times meanwhile, and must not give them up.
        await Task.Delay(TimeSpan.FromSeconds(2));
        File.Move($"{socket}~", socket);
        await guest.WritesOnAsync();
        await CleanUpAsync(from);
        await DetachedAsync(from);
        return guest.Process;
    }

    async Task CancelMigrationAsync(LiveMachine guest, ProxmoxHost from, ProxmoxHost to)
    {
        await BeginMigrationAsync(guest, from, to, bytesPerSecond: 100);
        await UntilAsync(from, "active");
        await from.CallAsync("qmp", "migrate_cancel");
        await UntilAsync(from, "cancelled");
        await guest.KillAsync();
        await CleanUpAsync(to);
        await DetachedAsync(to);
        await guest.WritesOnAsync();
    }

    /// <summary>A QEMU opens incoming disks without being the target of a migration, and starts after their writer has left.</summary>
    async Task RunWithoutMigrationAsync(LiveMachine guest, ProxmoxHost home, ProxmoxHost away)
    {
        await home.CallAsync("activate", [.. guest.Disks]);
        await BootAsync(guest, away, "-S");
        await home.CallAsync("deactivate", [.. guest.Disks]);
        await away.CallAsync("qmp", "cont");
        await away.Node.SaysAsync("loses volume");
        await guest.KillAsync();
        await away.CallAsync("deactivate", [.. guest.Disks]);
    }

    static Task DetachedAsync(ProxmoxHost host) => NodeCluster.WaitAsync($"{host.Name} has no disks and no guests", async () =>
        (await host.Node.Client.StatusAsync()).Active is [] && await host.Node.Client.GuestsAsync() is []);
}
