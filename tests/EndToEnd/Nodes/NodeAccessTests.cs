using System.Text;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.Node.Startup;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Users of a node's own host, as the kernel knows them.</summary>
[Trait("suite", "cluster")]
public sealed class NodeAccessTests
{
    /// As libvirt runs QEMU: not as root, and in a group of its own.
    [Fact]
    public async Task QEMU_in_the_guests_group_opens_a_volume_and_other_users_do_not()
    {
        DemoTools.NeedRoot();
        DemoTools.Need("qemu-io");
        await using var cluster = await NodeCluster.CreateAsync();
        // The run's own directory is nobody else's; /run/spm is not in such a one.
        File.SetUnixFileMode(cluster.Run.Path, File.GetUnixFileMode(cluster.Run.Path) | UnixFileMode.OtherExecute);
        var node = await cluster.StartAsync(1, "--guest-group", "65534");
        await NodeCluster.LeaderAsync([node]);
        var active = await node.Client.ActivateAsync($"{await NodeCluster.CreateVolumeAsync(node)}", readOnly: false);
        Assert.Equal(0, (await WriteAsync(group: 65534)).ExitCode);
        Assert.Contains("Permission denied", (await WriteAsync(group: 65533)).Message, StringComparison.Ordinal);

        Task<ToolOutcome> WriteAsync(int group) => cluster.Children.RunAsync(
            "setpriv", ["--reuid", "65533", "--regid", $"{group}", "--clear-groups", "qemu-io", "-f", "raw", "-c", "write 1M 4k", $"nbd+unix:///{active.Volume}?socket={active.Socket}"],
            Hang.Limit, TestContext.Current.CancellationToken);
    }

    /// Whoever reads a backup of the LUN, or the logs, must not get in with what is there.
    [Fact]
    public async Task No_private_key_and_no_secret_is_on_the_LUN_or_in_a_log()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var nodes = await Task.WhenAll(Enumerable.Range(1, 2).Select(id => cluster.StartAsync(id, "--log-level", "debug")));
        await NodeCluster.LeaderAsync(nodes);
        // Of both hosts, before and after a change, with a token that was used, refused and taken back.
        await NodeCluster.WaitAsync("both hosts have the authority's key", () =>
            Task.FromResult(new[] { 1, 2 }.All(id => Keys(id).Length == 2)));
        var keys = new[] { 1, 2 }.SelectMany(Keys).ToList();
        await nodes[0].Client.RekeyAsync();
        var renewed = await nodes[1].Client.RenewAuthorityAsync();
        await NodeCluster.WaitAsync("both hosts show the new authority", async () =>
            (await Task.WhenAll(nodes.Select(node => node.Client.AskAsync(new AuthorityRequest())))).All(told => told == renewed));
        keys.AddRange(new[] { 1, 2 }.SelectMany(Keys));
        var token = (await cluster.SpmAsync("access", "add", "Ann", "--role", "viewer", "--url", nodes[0].Url)).Output.Trim();
        await using (var client = TokenClient.Of(nodes[1].Url, token, null, null, isForeign: false, "test"))
        {
            await client.AskAsync(new ListVolumesRequest());
            await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new GarbageRequest(true)));
        }
        await nodes[0].Client.AskAsync(new RemoveGrantRequest("Ann"));

        var secrets = keys.Distinct().SelectMany(SecretSearch.FormsOf).Append(AccessToken.Parse(token)!.Secret).Append(Encoding.ASCII.GetBytes(token.Split('.')[3])).ToList();
        Assert.True(keys.Distinct().Count() >= 5, "three keys of hosts and two of authorities");
        var files = Directory.EnumerateFiles(cluster.Run.Path, "*", SearchOption.AllDirectories)
            .Where(file => !file.Contains("/identity/", StringComparison.Ordinal))
            .Where(file => Path.GetFileName(file) is not ("lock" or "api.sock" or "gateway.sock")).ToList();
        Assert.Contains(cluster.File, files);
        Assert.Contains(files, file => file.EndsWith(".log", StringComparison.Ordinal));
        foreach (var file in files)
        {
            Assert.False(SecretSearch.IsAnyIn(file, secrets), file);
        }

        string[] Keys(int id) => [.. Directory.EnumerateFiles(Path.Combine(cluster.StateOf(id), "identity"), "*.key").Select(File.ReadAllText)];
    }

    [Fact]
    public async Task Another_user_of_the_host_learns_only_that_the_node_lives_unless_loopback_is_open()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var (closed, open) = (await cluster.StartAsync(1), await cluster.StartAsync(2, "--loopback", "open"));
        Assert.Equal(["200", "200", "401"], await AskAsync(closed, "/healthz", "/metrics", "/v1/volumes"));
        Assert.Equal(["200"], await AskAsync(open, "/v1/volumes"));
        Assert.DoesNotContain((await closed.Client.StatusAsync()).Warnings, warning => warning.Contains("--loopback", StringComparison.Ordinal));
        Assert.Contains((await open.Client.StatusAsync()).Warnings, warning => warning.Contains("unsafe", StringComparison.Ordinal) && warning.Contains("--loopback open", StringComparison.Ordinal));

        await using var local = new NodeClient(LocalSocket.AddressOf(SocketPlace.OfApi(cluster.StateOf(1))));
        Assert.Equal("host1", (await local.StatusAsync()).Name);

        async Task<string[]> AskAsync(TestNode node, params string[] paths) => await Task.WhenAll(paths.Select(async path =>
        {
            var address = new Uri(node.Url);
            // A shell can be run by every user; this program may lie where only its owner may look.
            var answer = await cluster.Children.RunAsync(
                "setpriv",
                [
                    "--reuid", "65534", "--regid", "65534", "--clear-groups", "bash", "-c",
                    $"exec 3<>/dev/tcp/{address.Host}/{address.Port}; printf 'GET {path} HTTP/1.1\\r\\nHost: localhost\\r\\nConnection: close\\r\\n\\r\\n' >&3; read -r _ status _ <&3; echo $status",
                ],
                Hang.Limit, TestContext.Current.CancellationToken);
            return answer.Output.Trim();
        }));
    }
}
