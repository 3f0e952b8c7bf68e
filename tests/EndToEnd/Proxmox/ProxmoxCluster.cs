using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Proxmox;

/// <summary>Two Proxmox VE hosts that share a domain as the storage <c>san</c>.</summary>
sealed record ProxmoxCluster(NodeCluster Nodes, ProxmoxHost Spm, ProxmoxHost Other) : IAsyncDisposable
{
    public static async Task<ProxmoxCluster> StartAsync(string kind = "block", params string[] options)
    {
        DemoTools.Need("qemu-system-x86_64");
        var cluster = await (kind == "file" ? NodeCluster.InDirectoryAsync() : NodeCluster.CreateAsync(extent: "4M"));
        var machine = $"{Guid.NewGuid():N}\n";
        var nodes = await Task.WhenAll(Enumerable.Range(1, 2).Select(id =>
        {
            // Nodes forward requests over loopback only within one machine, and a container may have no machine id.
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(cluster.StateOf(id)).FullName, "machine-id"), machine);
            return cluster.StartAsync(id, options);
        }));
        var leader = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        return new(cluster, new(cluster, leader), new(cluster, nodes.Single(node => node != leader)));
    }

    public static string AliasOf(string disk) => disk["san:".Length..];

    public Task<VolumeReply> VolumeAsync(string disk) => Other.Node.Client.AskAsync(new GetVolumeRequest(AliasOf(disk)));

    /// <summary>Moves the configuration of VM 100.</summary>
    public Task AssignAsync(ProxmoxHost to) => Task.WhenAll(Spm.CallAsync("own", 100, to.Name), Other.CallAsync("own", 100, to.Name));

    public async Task SpmAsync(string line, string? refusal = null)
    {
        var ended = await Nodes.SpmAsync([.. line.Split(' '), "--url", Other.Node.Url]);
        Assert.True(ended.ExitCode == 0 == refusal is null, $"spm {line}: {ended}");
        Assert.Contains(refusal ?? "", ended.Errors);
    }

    /// <summary>Detaches the disk from <see cref="Other"/> and exports it with <c>spm</c>.</summary>
    /// <returns>A raw file.</returns>
    public async Task<string> ExportAsync(string disk)
    {
        var file = Nodes.Run.At($"{Guid.NewGuid()}.raw");
        await Other.CallAsync("deactivate", disk);
        await NodeCluster.WaitAsync("the disk is inactive", async () => (await VolumeAsync(disk)).ActiveOn is []);
        await SpmAsync($"volume export {AliasOf(disk)} {file} --format raw");
        return file;
    }

    public async Task CheckImageAsync(string disk)
    {
        var attached = await Other.Node.Client.AttachAsync(AliasOf(disk), new());
        var file = new { driver = "raw", size = (await VolumeAsync(disk)).AllocatedBytes, file = attached.Blockdev };
        await CliTool.RunAsync("qemu-img", "check", $"json:{JsonSerializer.Serialize(new { file })}");
    }

    public async ValueTask DisposeAsync()
    {
        await Spm.DisposeAsync();
        await Other.DisposeAsync();
        await Nodes.DisposeAsync();
    }
}
