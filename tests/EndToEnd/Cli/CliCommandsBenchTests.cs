using OvirtSpm.EndToEnd.Demo;

namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "cluster")]
public sealed class CliCommandsBenchTests
{
    [Fact]
    public async Task Every_everyday_command_succeeds_both_ways_and_its_storage_requests_are_counted()
    {
        DemoTools.Need("qemu-img");
        DemoTools.NeedRoot();
        Assert.SkipUnless(File.Exists("/dev/fuse"), "this machine has no FUSE");

        string[] command = ["bench", "commands", "--guests", "4", "--latency", "0", "--rounds", "1", "--json"];
        var figures = (await CliSpm.RunAsync(Hang.Limit, command)).Succeeded().Json.EnumerateArray()
            .ToDictionary(figure => figure.GetProperty("command").GetString()!);

        Assert.All(figures.Values, figure => Assert.True(figure.GetProperty("commandMilliseconds").GetDouble() > 0));
        Assert.All(figures.Values, figure => Assert.True(figure.GetProperty("apiMilliseconds").GetDouble() > 0));
        string[] readers = ["disk create", "disk list", "guest info", "snapshot create --guest", "completion of a disk"];
        Assert.All(readers, name => Assert.True(figures[name].GetProperty("storageRequests").GetDouble() > 0, name));
    }
}
