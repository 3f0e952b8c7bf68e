using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxSpaceTests
{
    [Fact(Explicit = true)]
    public async Task A_guest_continues_by_itself_after_a_full_pool_and_after_the_death_of_the_SPM()
    {
        await using var cluster = await ProxmoxCluster.StartAsync("block", "--hold-limit", "0.5");
        var (host, guest) = (cluster.Other, new OverwritingGuest(cluster.Nodes, cluster.Other));
        var (disk, stranded) = (await host.AllocateAsync(OverwritingGuest.Mebibytes), await host.AllocateAsync(8, vm: 101));
        await cluster.Spm.CallAsync("activate", stranded);
        await guest.StartAsync(disk, onError: "enospc");

        await host.Node.Client.AskAsync(new SpaceRequest(OvercommitPercent: 200, ReservePercent: 0, ReserveMib: 0));
        await host.RefusedAsync("over-commit.*raise the limit", "live_resize", disk, 1L << 40);
        var filler = await NodeCluster.FillPoolAsync(host.Node);
        Assert.Equal(0, (long)(await host.CallAsync("status"))["avail"]!);
        await host.RefusedAsync("free.*[Dd]elete", "vdisk_alloc", "san", 100, "qcow2", null, 1 << 20);
        await host.CallAsync("live_snapshot", disk, "first");
        await guest.BeginRoundAsync();
        await NodeCluster.WaitAsync("the guest is paused", async () => await host.RunStatusAsync() == "io-error");
        await host.Node.Client.AskAsync(new DeleteVolumeRequest($"{filler}"));
        await guest.FinishRoundAsync();

        await cluster.Spm.Node.KillAsync();
        await host.CallAsync("live_snapshot", disk, "second");
        await guest.BeginRoundAsync();
        await guest.FinishRoundAsync();
        await guest.StopAsync();
        OverwritingGuest.AssertRound(await cluster.ExportAsync(disk), round: 2);
        await host.RefusedAsync($"not running.*spm host confirm-dead {cluster.Spm.Name}", "activate", stranded);
    }
}
