namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>The node that serves a libvirt guest's layers over NBD restarts.</summary>
[Trait("suite", "libvirt")]
public sealed class NodeRestartTests
{
    [Fact(Explicit = true)]
    public async Task A_merge_waits_for_the_stopped_node_and_the_next_one_reconnects_the_idle_layers()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        var host = pool.A;
        await pool.InstallAsync();
        foreach (var snapshot in (string[])["a", "b", "c"])
        {
            await host.DoAsync($"spm snapshot create db {snapshot}");
            await pool.WritesOnAsync(host);
        }
        await host.DoAsync("spm snapshot delete db a --speed 1K >/dev/null 2>&1 </dev/null &");
        await host.UntilAsync("the merge has copied data", "virsh blockjob vm vdb --raw | grep 'cur=[1-9]'");

        await host.KillAsync("node", "TERM");
        Assert.Contains("\"paused\":true", await host.DoAsync("virsh qemu-monitor-command vm query-block-jobs"), StringComparison.Ordinal);
        await host.DoAsync("virsh blockjob vm vdb --bandwidth 0");
        // The longer the node is down, the later QEMU reconnects.
        await host.DoAsync("sleep 8");
        await StartNodeAsync();
        await host.UntilAsync("the merge is complete", "spm task list | grep merge | grep -w done");

        await host.KillAsync("node", "TERM");
        await StartNodeAsync();
        await host.DoAsync("spm snapshot delete db b");
        await pool.WritesOnAsync(host);
        await host.DoAsync("virsh destroy vm");
        await pool.VerifyAsync();

        async Task StartNodeAsync()
        {
            await host.StartNodeAsync();
            await host.JoinedAsync();
            await pool.WritesOnAsync(host);
            await host.WatchesAsync();
        }
    }
}
