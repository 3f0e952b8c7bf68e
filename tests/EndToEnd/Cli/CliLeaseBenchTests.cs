using System.Text.Json;
using OvirtSpm.EndToEnd.Sanlock;

namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "sanlock")]
public sealed class CliLeaseBenchTests
{
    [Fact]
    public async Task A_renewal_an_acquire_and_a_release_ask_no_more_of_the_storage_than_sanlocks()
    {
        SanlockTool.SkipWhenMissing();
        Assert.SkipWhen(!CliTool.Exists("strace"), "strace: counts what sanlock's daemon asks of the storage; install strace");
        var result = (await CliSpm.RunAsync("bench", "lease", "--renewals", "1", "--json")).Succeeded().Json;
        foreach (var operation in new[] { "renewal", "acquire", "release" })
        {
            var (ours, theirs) = (result.GetProperty("ours").GetProperty(operation), result.GetProperty("sanlock").GetProperty(operation));
            foreach (var what in new[] { "reads", "writes", "bytesRead", "bytesWritten" })
            {
                Assert.InRange(Number(ours, what), 1, Number(theirs, what));
            }
        }
        Assert.True(result.GetProperty("notMoreIosThanSanlock").GetBoolean());
    }

    [Fact(Explicit = true)]
    public async Task One_process_renews_two_hundred_leases_and_loses_none()
    {
        var points = (await CliSpm.RunAsync("bench", "lease", "--scale", "50", "200", "--seconds", "15", "--json")).Succeeded().Json.EnumerateArray().ToList();
        Assert.Equal(2, points.Count);
        Assert.All(points, point => Assert.Equal(0, point.GetProperty("lost").GetInt32()));
    }

    static double Number(JsonElement cost, string what) => cost.GetProperty(what).GetDouble();
}
