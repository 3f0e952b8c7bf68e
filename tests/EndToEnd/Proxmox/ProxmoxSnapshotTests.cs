using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;
using static OvirtSpm.EndToEnd.Proxmox.OverwritingGuest;
using static OvirtSpm.EndToEnd.Proxmox.ProxmoxCluster;

namespace OvirtSpm.EndToEnd.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxSnapshotTests
{
    const int Larger = 40;

    [Fact]
    public async Task A_volume_follows_the_snapshots_resizes_and_rollbacks_of_its_image()
    {
        await using var cluster = await StartAsync();
        var (host, guest) = (cluster.Other, new OverwritingGuest(cluster.Nodes, cluster.Other));
        var disk = await host.AllocateAsync(Mebibytes);
        // The guest reports each write that would have paused it.
        await guest.StartAsync(disk, onError: "report");
        for (var round = 0; round < 3; round++)
        {
            await host.CallAsync("live_snapshot", disk, $"round{round}");
            await NodeCluster.WaitAsync("polling has extended the volume ahead of the guest", async () =>
                (await cluster.VolumeAsync(disk)).AllocatedBytes > 20 << 20);
            await guest.BeginRoundAsync();
            await guest.FinishRoundAsync();
        }
        await host.RefusedAsync("Stop", "volume_snapshot_rollback", disk, "round0");

        await host.CallAsync("live_resize", disk, Larger << 20);
        await NodeCluster.WaitAsync("polling has recorded the size", async () =>
            (await cluster.VolumeAsync(disk)).VirtualSizeBytes == Larger << 20);
        await host.RefusedAsync("cannot be shrunk", "live_resize", disk, 32 << 20);
        await cluster.SpmAsync($"volume resize {AliasOf(disk)} 1G", refusal: "belongs to its manager");
        await guest.BeginRoundAsync(Larger);
        await guest.FinishRoundAsync();
        await guest.StopAsync();
        await AssertAgreesAsync(cluster, disk, round: 4, Larger);

        await host.CallAsync("volume_snapshot", disk, "larger");
        await cluster.SpmAsync($"disk protect {AliasOf(disk)}");
        await host.RefusedAsync("is protected", "volume_snapshot_rollback", disk, "round0");
        await host.RefusedAsync("is protected", "vdisk_free", disk);
        await cluster.SpmAsync($"disk unprotect {AliasOf(disk)}");
        for (var round = 0; round < 3; round++)
        {
            await host.CallAsync("volume_snapshot_rollback", disk, $"round{round}");
            await AssertAgreesAsync(cluster, disk, round, Mebibytes);
        }
        Assert.InRange((await cluster.VolumeAsync(disk)).MaximumBytes >> 20, 1.1 * (4 * Mebibytes + Larger), 124);

        // What remains lies beyond the maximum of such a disk.
        foreach (var snapshot in new[] { "larger", "round0", "round1", "round2" })
        {
            await host.CallAsync("volume_snapshot_delete", disk, snapshot);
        }
        await cluster.SpmAsync($"volume reduce {AliasOf(disk)}");
        await AssertAgreesAsync(cluster, disk, round: 2, Mebibytes);
        Assert.DoesNotContain((await host.Node.Client.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);
    }

    /// <summary>The list, an export and a copy show that round and size, and <c>qemu-img check</c> is clean.</summary>
    static async Task AssertAgreesAsync(ProxmoxCluster cluster, string disk, int round, int mebibytes)
    {
        Assert.Equal(mebibytes << 20, (long)(await cluster.Spm.CallAsync("list", 100))[0]!["size"]!);
        AssertRound(await cluster.ExportAsync(disk), round, mebibytes);
        await cluster.SpmAsync($"volume create --from {AliasOf(disk)} --flat --alias vm-101-copy.qcow2");
        AssertRound(await cluster.ExportAsync("san:vm-101-copy.qcow2"), round, mebibytes);
        await cluster.Spm.CallAsync("vdisk_free", "san:vm-101-copy.qcow2");
        await cluster.CheckImageAsync(disk);
    }
}
