using System.Text.Json;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests;

[Trait("suite", "local")]
public class DemoTests
{
    /// By the counters of the device that stands for the shared storage: the kernel counts, not we.
    [Fact]
    public void Ten_machines_of_a_local_template_ask_the_shared_storage_for_a_quarter_at_most()
    {
        Tool.Needs("mkfs.btrfs");
        Tool.Needs("qemu-io");
        Assert.SkipUnless(File.Exists("/dev/loop-control") && Environment.IsPrivilegedProcess, "loop devices: this needs root and /dev/loop-control");
        var (code, output, errors) = Tool.Try(Path.Combine(AppContext.BaseDirectory, "spm"), "demo", "--kind", "btrfs", "--json");
        Assert.True(code == 0, output + errors);
        var summary = JsonDocument.Parse(output).RootElement;
        var loads = summary.GetProperty("shared").EnumerateArray().Select(load => (What: load.GetProperty("what").GetString(), Requests: load.GetProperty("requests").GetInt64())).ToList();
        Assert.Equal(["template, disks and homes", "template and homes", "homes, and the single fetch", "homes"],
            loads.Select(load => load.What));
        Assert.True(loads[2].Requests * 4 <= loads[0].Requests, output);
        Assert.Equal(0, summary.GetProperty("ownBytes").GetInt64());
        TestContext.Current.TestOutputHelper?.WriteLine($"figure: requests to the shared storage: {string.Join(", ", loads)}");
    }
}
