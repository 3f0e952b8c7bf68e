using System.Net.Sockets;
using System.Text;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A node that systemd started with <c>Type=notify</c>. The socket is the test's; the messages are those of sd_notify(3).</summary>
[Trait("suite", "cluster")]
public sealed class NodeServiceTests
{
    [Fact]
    public async Task Systemd_is_told_when_the_host_id_is_held_who_leads_and_that_the_node_stops()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var path = Path.Combine(Path.GetTempPath(), $"spm-notify-{Guid.NewGuid():N}");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(path));
        try
        {
            var process = await cluster.Children.StartAsync(
                "host1", "/bin/sh", ["-c", $"NOTIFY_SOCKET={path} exec \"$0\" \"$@\"", CliSpm.Program, .. cluster.Arguments(1)]);
            var node = new TestNode(cluster, 1, process, []);
            await HearAsync(line => line.StartsWith("STATUS=joining", StringComparison.Ordinal));
            await HearAsync(line => line == "READY=1");
            await node.JoinedAsync();
            Assert.True((await node.Client.StatusAsync()).LeaseMarginSeconds > 0);
            await HearAsync(line => line.StartsWith("STATUS=leading, epoch ", StringComparison.Ordinal));
            await node.EndAsync();
            await HearAsync(line => line == "STOPPING=1");
            await node.Client.DisposeAsync();
        }
        finally
        {
            File.Delete(path);
        }

        async Task<string> HearAsync(Func<string, bool> expected)
        {
            using var limit = new CancellationTokenSource(Hang.Limit);
            var datagram = new byte[4096];
            while (true)
            {
                var line = Encoding.UTF8.GetString(datagram, 0, await systemd.ReceiveAsync(datagram, limit.Token));
                if (expected(line))
                {
                    return line;
                }
            }
        }
    }
}
