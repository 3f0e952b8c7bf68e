using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "cli")]
public sealed class CliTransferBenchTests
{
    [Fact(Explicit = true)]
    public async Task Every_operation_is_measured_beside_its_peer_in_both_orders()
    {
        DemoTools.Need("qemu-img");
        var printed = await HostTool.RunAsync(
            "ovirt-spm", CliSpm.Program, ["bench", "transfer", "--json", "--size", "32M", "--disks", "dense", "--rounds", "2"]);
        var rows = JsonSerializer.Deserialize<TransferResult[]>(printed, WireJson.Options)!;
        Assert.Equal(["qemu-img convert", "sha256sum", .. TransferBench.Operations], rows.Select(row => row.Operation));
        Assert.All(rows[2..], row => Assert.True(row is { Ratio: > 0, PeerSeconds: > 0, StorageBytesPerSecond: > 0 }, $"{row}"));
    }
}
