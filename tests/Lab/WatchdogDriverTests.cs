using System.Diagnostics;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>R21 with the kernel's real drivers: what <c>spm init</c> chooses starts, and resets within W of the last feeding.</summary>
[Trait("suite", "lab-block")]
public class WatchdogDriverTests(ITestOutputHelper output)
{
    const int WatchdogSeconds = 30;

    [Theory(Explicit = true)]
    [InlineData("softdog", "")]
    [InlineData("i6300esb", "")]
    [InlineData("lpc_ich iTCO_wdt", "-global ICH9-LPC.noreboot=off")]
    [InlineData("ipmi_si ipmi_watchdog", "-device ipmi-bmc-sim,id=bmc -device isa-ipmi-kcs,bmc=bmc")]
    public async Task A_host_is_reset_within_W_after_its_node_is_killed_and_not_before(string modules, string hardware)
    {
        await using var run = LabRun.Create();
        run.Hardware = hardware.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var host = await run.BootAsync(1, run.CreateLun("lun", 24L << 30));
        await host.DoAsync($"{LabKernel.InHost}/busybox rmmod softdog i6300esb; {LabKernel.Load(LabKernel.InOrder(modules.Split(' ')))}");
        var (node, watchdog) = await LabSetup.InitAsync(host, $"--domain /dev/sda --watchdog-timeout {WatchdogSeconds}");
        Assert.Equal("/dev/watchdog", watchdog);
        await Task.Delay(TimeSpan.FromSeconds(1.5 * WatchdogSeconds), TestContext.Current.CancellationToken);
        Assert.True(host.IsOn, "a healthy host was reset");

        // The kernel feeds the device once more when its file is closed.
        await node.SignalAsync("KILL");
        var killed = Stopwatch.StartNew();
        await host.ResetByItselfAsync(LabWait.Patience);

        output.WriteLine($"figure: {modules} reset the host after {killed.Elapsed.TotalSeconds:0.0} s, with W = {WatchdogSeconds} s");
        // A driver that counts twice would need 2 W.
        Assert.InRange(killed.Elapsed.TotalSeconds, 0, 1.5 * WatchdogSeconds);
    }
}
