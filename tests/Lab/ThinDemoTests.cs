using System.Text.Json;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

[Trait("suite", "lab-thin")]
public class ThinDemoTests(ITestOutputHelper output)
{
    /// Nothing of it is left, not even of one that was killed.
    [Fact(Explicit = true)]
    public async Task Ten_machines_of_a_thin_pool_ask_the_shared_storage_for_a_quarter_at_most()
    {
        await using var run = LabRun.Create();
        var host = await LabDemo.BootAsync(run);
        // Kill it once it has mounted a thin volume. A group without an active volume would disappear with its loop device.
        await host.DoAsync($"""
            {LabDemo.Command} --kind thin >/dev/null 2>&1 &
            until [ -e /sys/fs/ext4/dm-* ]; do sleep 1; done
            pkill -KILL -x spm; wait
            """);
        var shown = await host.RunAsync($"{LabDemo.Command} --kind thin --json 2>/run/said", LabDemo.Patience);
        Assert.True(shown.ExitCode == 0, shown.Excerpt);
        Assert.Contains("removed volume group spm-demo-", await host.DoAsync("cat /run/said"));
        var summary = JsonDocument.Parse(shown.Output[shown.Output.IndexOf('{', StringComparison.Ordinal)..]).RootElement;
        var requests = summary.GetProperty("shared").EnumerateArray().Select(load => load.GetProperty("requests").GetInt64()).ToList();
        Assert.True(requests[2] * 4 <= requests[0], shown.Output);
        Assert.All(summary.GetProperty("verified").EnumerateArray(), fact => Assert.True(fact.GetProperty("ok").GetBoolean(), $"{fact}"));
        Assert.Equal("", (await host.DoAsync("vgs --noheadings; dmsetup ls | grep -v 'No devices'; cat /sys/block/loop*/loop/backing_file 2>/dev/null; ls /run/demo | grep spm-demo || true")).Trim());
        output.WriteLine($"figure: requests to the shared storage: {string.Join(", ", requests)}");
    }
}
