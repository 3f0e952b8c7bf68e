using System.Diagnostics;
using OvirtSpm.Interop.Guest;
using OvirtSpm.Interop.Live;
using OvirtSpm.Interop.Nodes;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Interop.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxMigrationTests
{
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task Disks_follow_a_migration_and_nothing_else(string kind)
    {
        await using var cluster = await ProxmoxCluster.StartAsync(kind);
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
        qemu = await MigrateAsync(cluster, guest, qemu, away, home);
        var thin = await home.AllocateAsync(80);
        await home.CallAsync("activate", thin);
        await home.CallAsync("live_move", disks[1], 1, thin);
        await home.CallAsync("vdisk_free", disks[1]);
        disks[1] = thin;
        await guest.WritesOnAsync();
        Assert.True(await qemu.EndAsync(Hang.Limit));
        var writes = await WritesAsync();
        Assert.InRange(writes, guest.Writes, guest.Writes + 1);
        if (kind == "block")
        {
            await RunWithoutMigrationAsync(guest, home, away);
            Assert.Equal(writes, await WritesAsync());
        }

        async Task<int> WritesAsync() =>
            VerifyingGuest.WritesIn([await cluster.ExportAsync(disks[0]), await cluster.ExportAsync(disks[1])]);
    }

    static async Task<ChildProcess> BootAsync(LiveMachine guest, ProxmoxHost host, params string[] more)
    {
        await guest.BootAsync([], [.. await host.PrepareAsync(guest.Disks), .. more]);
        await host.ListensAsync();
        return guest.Process;
    }

    static async Task BeginMigrationAsync(LiveMachine guest, ProxmoxHost from, ProxmoxHost to, long bytesPerSecond)
    {
        var uri = LivePool.FreeAddress();
        await BootAsync(guest, to, "-incoming", uri, "-S");
        await from.CallAsync("qmp", "migrate-set-parameters", new Dictionary<string, long> { ["max-bandwidth"] = bytesPerSecond });
        await from.CallAsync("qmp", "migrate", new { uri });
    }

    static Task UntilAsync(ProxmoxHost host, string status) => NodeCluster.WaitAsync(
        $"the migration is {status}", async () => $"{(await host.CallAsync("qmp", "query-migrate"))["status"]}" == status);

    /// <summary>In the order of Proxmox VE, which resumes the target before it stops the source.</summary>
    static async Task<ChildProcess> MigrateAsync(
        ProxmoxCluster cluster, LiveMachine guest, ChildProcess source, ProxmoxHost from, ProxmoxHost to)
    {
        await BeginMigrationAsync(guest, from, to, bytesPerSecond: 1 << 30);
        await UntilAsync(from, "completed");
        await cluster.AssignAsync(to);
        await to.CallAsync("qmp", "cont");
        var stopping = Stopwatch.StartNew();
        Assert.True(await source.EndAsync(Hang.Limit));
        await from.CallAsync("deactivate", [.. guest.Disks]);
        NodeCluster.Report($"figure: the source of a migration exited and was detached in {stopping.Elapsed.TotalSeconds:0.00} s");
        await guest.WritesOnAsync();
        await DetachedAsync(from);
        return guest.Process;
    }

    static async Task CancelMigrationAsync(LiveMachine guest, ProxmoxHost from, ProxmoxHost to)
    {
        await BeginMigrationAsync(guest, from, to, bytesPerSecond: 100);
        await UntilAsync(from, "active");
        await from.CallAsync("qmp", "migrate_cancel");
        await UntilAsync(from, "cancelled");
        await guest.KillAsync();
        await to.CallAsync("deactivate", [.. guest.Disks]);
        await DetachedAsync(to);
        await guest.WritesOnAsync();
    }

    /// <summary>A QEMU opens incoming disks without being the target of a migration, and starts after their writer has left.</summary>
    static async Task RunWithoutMigrationAsync(LiveMachine guest, ProxmoxHost home, ProxmoxHost away)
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
