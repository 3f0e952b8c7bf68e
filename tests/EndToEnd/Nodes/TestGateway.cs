using System.Net;
using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>With <c>SPM_TEST_GATEWAY=1</c>, each node of a <see cref="NodeCluster"/> is the first domain behind a gateway.</summary>
static class TestGateway
{
    public static bool IsWanted => Environment.GetEnvironmentVariable("SPM_TEST_GATEWAY") == "1";

    public static async Task<ChildProcess> StartNodeAsync(NodeCluster cluster, int hostId, string[] more)
    {
        var folder = cluster.Run.At($"etc{hostId}");
        string[] spm = [$"SPM_CONFIG_DIR={folder}", CliSpm.Program];
        if (!Directory.Exists(folder))
        {
            Directory.CreateDirectory($"{folder}/domains");
            using (var free = NodeHost.Listen("127.0.0.1:0"))
            {
                // The gateway does not see the node's command line.
                var loopback = more.SkipWhile(word => word != "--loopback").ElementAtOrDefault(1) ?? "owner";
                var settings = new { cluster.Lun, State = cluster.StateOf(hostId), Listen = $"{free.LocalEndPoint}", Loopback = loopback };
                await File.WriteAllTextAsync($"{folder}/node.json", JsonSerializer.Serialize(settings));
                await File.WriteAllTextAsync($"{folder}/domains/down.json", JsonSerializer.Serialize(settings with { State = folder }));
            }
            await cluster.Children.StartAsync($"gateway{hostId}", "env", [.. spm, "gateway"]);
        }
        var port = IPEndPoint.Parse(NodeSettings.ReadFile($"{folder}/node.json").Listen).Port;
        return await cluster.Children.StartAsync($"host{hostId}", "env", [.. spm, .. cluster.Arguments(hostId, port: port), .. more]);
    }
}
