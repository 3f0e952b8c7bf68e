using System.Diagnostics;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A disk opened by QEMU with the very options that activation printed.</summary>
sealed class ChainDisk : IAsyncDisposable
{
    readonly ChildProcess daemon;

    readonly bool readOnly;

    ChainDisk(ChildProcess daemon, string uri, ActivateVolumeReply active) => (this.daemon, Uri, readOnly) = (daemon, uri, active.ReadOnly);

    /// <summary>What the disk reads as, raw.</summary>
    public string Uri { get; }

    public static async Task<ChainDisk> OpenAsync(NodeCluster cluster, ActivateVolumeReply active)
    {
        var socket = cluster.Run.At($"c{Guid.NewGuid():N}"[..8]);
        var daemon = await cluster.Children.StartAsync("chain", "qemu-storage-daemon",
        [
            .. active.Disk!.BlockDevices.SelectMany(option => new[] { "--blockdev", option }),
            "--nbd-server", $"addr.type=unix,addr.path={socket}",
            "--export", $"type=nbd,id=disk,node-name={active.Disk.Node},name=disk,writable={(active.ReadOnly ? "off" : "on")}",
        ]);
        await NodeCluster.WaitAsync("QEMU opens the chain", () =>
        {
            Assert.False(daemon.HasExited, File.ReadAllText(cluster.Run.Log("chain")));
            return Task.FromResult(File.Exists(socket));
        });
        return new ChainDisk(daemon, $"nbd+unix:///disk?socket={socket}", active);
    }

    /// <summary>Each as qemu-io takes it: <c>write -P 1 0 1M</c>, <c>read -P 1 0 1M</c>.</summary>
    public async Task DoAsync(params string[] commands)
    {
        var output = await NbdTool.RunAsync("qemu-io", [.. readOnly ? ["-r"] : Array.Empty<string>(), "-f", "raw", .. commands.SelectMany(command => new[] { "-c", command }), "-c", "flush", Uri]);
        Assert.DoesNotContain("failed", output, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync() => Assert.True(await daemon.EndAsync(Hang.Limit), "qemu-storage-daemon did not end");
}
