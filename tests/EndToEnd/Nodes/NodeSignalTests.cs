using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>What becomes of a node when the shell or the terminal that started it is gone.</summary>
[Trait("suite", "cluster")]
public sealed class NodeSignalTests
{
    /// The kernel sends SIGHUP and SIGCONT when a shell ends and something that it started is stopped. The node was gone without a word.
    [Fact]
    public async Task A_stopped_node_whose_shell_ends_says_why_it_goes_and_gives_its_host_id_back()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var node = await cluster.StartAsync(1);
        node.Freeze();
        node.HangUp();
        node.Thaw();
        await node.Process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit);
        await node.SaysAsync("(SIGHUP)");
        await node.SaysAsync("host id released");
        Assert.Equal(0, node.Process.ExitCode);
    }

    /// Its first line ended it: "No space left on device".
    [Fact]
    public async Task A_node_whose_log_cannot_be_written_works_on()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var process = await cluster.Children.StartAsync(
            "host1", "/bin/sh", ["-c", "exec \"$0\" \"$@\" 2>/dev/full", CliSpm.Program, .. cluster.Arguments(1)]);
        var node = new TestNode(cluster, 1, process, []);
        await node.JoinedAsync();
        await NodeCluster.LeaderAsync([node]);
        await NodeCluster.CreateVolumeAsync(node);
        await node.EndAsync();
        Assert.Equal(0, process.ExitCode);
        await node.Client.DisposeAsync();
    }
}
