using OvirtSpm.EndToEnd.Demo;

namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "cluster")]
public sealed class CliSiteBenchTests
{
    [Fact(Explicit = true)]
    public async Task A_small_site_reports_every_figure_and_its_extends_wait_for_the_storage()
    {
        DemoTools.Need("qemu-img", "lvs", "losetup");
        DemoTools.NeedRoot();
        Assert.SkipUnless(File.Exists("/dev/fuse"), "this machine has no FUSE");

        string[] command = ["bench", "site", "--guests", "4", "--segments", "0", "--latency", "3", "--seconds", "3", "--json"];
        var figures = (await CliSpm.RunAsync(Hang.Limit, command)).Succeeded().Json.EnumerateArray()
            .ToDictionary(figure => figure.GetProperty("what").GetString()!, figure => figure.GetProperty("value").GetDouble());

        Assert.All(figures, figure => Assert.True(figure.Value > 0, figure.Key));
        string[] subjects = ["segments per extent", "list the guests", "idle host", "quiet pool reads", "busy pool reads", "memory"];
        Assert.All(subjects, subject => Assert.Contains(figures.Keys, what => what.Contains(subject)));
        // A commit writes a text and then its header, twice.
        Assert.InRange(figures["a write that waits for an extend, median"], 4 * 3, double.MaxValue);
        Assert.InRange(figures["lvextend, median"], 4 * 3, double.MaxValue);
    }
}
