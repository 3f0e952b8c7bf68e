using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>Real nodes of earlier releases beside this one.</summary>
[Trait("suite", "guests")]
public sealed class RollingUpgradeTests
{
    /// <summary>The guests write these while each node restarts: 192 MiB, so that their volumes need extends.</summary>
    const long BlocksPerStep = 768;

    [Theory(Explicit = true)]
    [InlineData("block", true)]
    [InlineData("block", false)]
    [InlineData("file", true)]
    [InlineData("file", false)]
    public async Task Nodes_are_upgraded_one_by_one_under_writing_guests(string kind, bool isSpmFirst)
    {
        DemoTools.Need("qemu-system-x86_64");
        await using var cluster = await CreateAsync(kind, await ReleasedProgram.OfAsync(ReleasedProgram.Previous));
        var started = await cluster.StartAsync(1, 2, 3);
        var spm = await NodeCluster.LeaderAsync(started);
        await NodeCluster.AcquaintedAsync(started);
        var nodes = started.OrderBy(node => (node == spm) != isSpmFirst).ToArray();
        List<(GuestData Data, DemoQemu Qemu)> guests = [];
        foreach (var node in nodes)
        {
            var volume = await NodeCluster.CreateVolumeAsync(node);
            var qemu = await cluster.StartQemuAsync($"g{node.HostId}", await node.Client.ActivateAsync($"{volume}", readOnly: false));
            await node.Client.WatchGuestAsync(new WatchGuestRequest(qemu.WatchSocket, $"g{node.HostId}"));
            guests.Add((new GuestData(volume, await qemu.OpenDiskAsync(TestContext.Current.CancellationToken)), qemu));
        }

        cluster.Program = CliSpm.Program;
        for (var step = 0; step < nodes.Length; step++)
        {
            Assert.All(await VersionsAsync(nodes), version => Assert.Equal(2, version));
            var upgrading = UpgradeAsync(step);
            await Task.WhenAll(guests.Select(guest => guest.Data.WriteAsync(step * BlocksPerStep, BlocksPerStep, PaceAsync)));
            await upgrading;
            await NodeCluster.LeaderAsync(nodes);
            await NodeCluster.AcquaintedAsync(nodes);
            // Each release forwards a change to the SPM, whichever release that is.
            foreach (var node in nodes)
            {
                await node.Client.AskAsync(new DeleteVolumeRequest($"{await NodeCluster.CreateVolumeAsync(node)}"));
            }

            // The writes last as long as the restart does.
            Task PaceAsync(long block) => Task.WhenAny(upgrading, Task.Delay(10));
        }

        foreach (var (data, qemu) in guests)
        {
            await data.FlushAsync();
            await data.ReadBackAsync(0, nodes.Length * BlocksPerStep);
            await data.Disk.DisposeAsync();
            await qemu.DisposeAsync();
        }
        Assert.DoesNotContain((await nodes[0].Client.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);

        async Task UpgradeAsync(int index)
        {
            await nodes[index].EndAsync();
            nodes[index] = await nodes[index].RestartAsync();
        }
    }

    [Fact(Explicit = true)]
    public async Task R41_an_earlier_release_neither_joins_nor_repairs_a_domain_whose_version_has_risen()
    {
        var earlier = await ReleasedProgram.OfAsync(ReleasedProgram.BeforePrevious);
        await using var cluster = await CreateAsync("block", earlier);
        var node = await cluster.StartAsync(1);
        await node.EndAsync();
        cluster.Program = CliSpm.Program;
        node = await node.RestartAsync();
        await NodeCluster.WaitAsync("the version rises", async () => (await node.Client.StatusAsync()).PoolVersion == 3);
        await node.EndAsync();
        var written = File.GetLastWriteTimeUtc(cluster.Lun);

        string[][] commands =
        [
            [.. cluster.Arguments(2)], ["domain", "repair", "--domain", cluster.Lun, "--yes"],
            ["volume", "create", "--size", "1G", "--domain", cluster.Lun],
        ];
        foreach (var command in commands)
        {
            var ended = await cluster.Children.RunAsync(earlier, command, Hang.Limit, default);
            Assert.NotEqual(0, ended.ExitCode);
            Assert.Contains("a newer version of this program wrote it", ended.Output + ended.Errors, StringComparison.Ordinal);
        }
        Assert.Equal(written, File.GetLastWriteTimeUtc(cluster.Lun));
    }

    [Fact(Explicit = true)]
    public async Task R41_a_node_waits_for_a_running_node_of_1_4_0_and_reports_one_that_returns()
    {
        var tooOld = await ReleasedProgram.OfAsync(ReleasedProgram.BeforePrevious);
        await using var cluster = await CreateAsync("block", tooOld);
        var old = await cluster.StartAsync(1);
        cluster.Program = CliSpm.Program;
        var starting = cluster.StartAsync(2);
        await LivePool.WaitAsync("the node says why it waits", () => File.Exists(cluster.Run.Log("host2"))
            && File.ReadAllText(cluster.Run.Log("host2")).Contains("Upgrade all hosts to 1.5.0 first", StringComparison.Ordinal));
        Assert.False(starting.IsCompleted);

        await old.EndAsync();
        var node = await starting;
        await NodeCluster.LeaderAsync([node]);
        cluster.Program = tooOld;
        await old.RestartAsync();

        await NodeCluster.WaitAsync("health is critical", async () => await CliSpm.RunAsync("health", "--url", node.Url) is
            { ExitCode: 2 } health && health.Output.Contains("'host1' runs 1.4.0", StringComparison.Ordinal));
    }

    static Task<int?[]> VersionsAsync(IEnumerable<TestNode> nodes) =>
        Task.WhenAll(nodes.Select(async node => (await node.Client.StatusAsync()).PoolVersion));

    /// <summary>A domain that the given program has created, and whose nodes run that program.</summary>
    static async Task<NodeCluster> CreateAsync(string kind, string program)
    {
        var cluster = NodeCluster.Empty();
        cluster.Program = program;
        string[] options = kind == "file" ? ["--kind", "file"] : ["--watchdog-timeout", "0"];
        await CliTool.RunAsync("sh", "-c", kind == "file" ? "mkdir $0" : "truncate -s 24G $0", cluster.Lun);
        await CliTool.RunWithAsync(
            program, libraries: null, ["domain", "create", "--domain", cluster.Lun, "--io-timeout", "2", .. options]);
        return cluster;
    }
}
