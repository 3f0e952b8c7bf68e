using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.EndToEnd.Cli;

/// <remarks>Explicit: they take the whole disk from the tests beside them.</remarks>
[Trait("suite", "cli")]
public sealed class CliDiskBenchTests
{
    [Fact(Explicit = true)]
    public async Task Every_load_is_measured_on_the_node_and_beside_it()
    {
        var results = await BenchAsync<DiskBenchResult[]>("--seconds", "1", "--rounds", "1");
        Assert.All(["bare file", "qemu-nbd", "spm"], (string server) => Assert.Equal(6, results.Count(result => result.Server == server && result.PerSecond > 0)));
        Assert.All(results, result => Assert.Equal(result.Server == "bare file", result.ProcessorMicroseconds is null));
    }

    [Fact(Explicit = true)]
    public async Task Renewals_are_counted_beside_guests_that_write() =>
        Assert.True(await BenchAsync<BusyNodeResult>("--guests", "4", "--seconds", "45") is { Guests: 4, Renewals: > 1, WritesPerSecond: > 0 });

    static async Task<T> BenchAsync<T>(params string[] options)
    {
        DemoTools.Need("fio", "qemu-nbd");
        var printed = await HostTool.RunAsync("ovirt-spm", CliSpm.Program, ["bench", "disk", "--json", .. options]);
        return JsonSerializer.Deserialize<T>(printed, WireJson.Options)!;
    }
}
