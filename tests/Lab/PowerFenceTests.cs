using System.Text.Json;
using OvirtSpm.Lab.Hosts;
using OvirtSpm.Tests.Shared;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab;

/// <summary>Debian's fence_ipmilan powers a virtual host off. The SPM is not emulated, because an agent would take minutes there.</summary>
[Trait("suite", "lab-block")]
public sealed class PowerFenceTests(ITestOutputHelper output)
{
    private static readonly string Url = $"http://{LabHost.AddressOf(1)}:{LabNode.Port}", Spm = Path.Combine(AppContext.BaseDirectory, "spm");

    [Fact(Explicit = true)]
    public async Task A_frozen_host_is_powered_off_and_its_disk_is_used_elsewhere()
    {
        await using var run = LabRun.Create();
        var lun = run.CreateLun("lun", 24L << 30);
        var network = (await run.NetworkAsync()).Holder;
        Assert.SkipWhen(network is null, "the SPM needs root, to join the network of the virtual hosts");
        Task<ToolOutcome> RunAsync(string script) =>
            run.Children.RunAsync("nsenter", ["-t", $"{network}", "-n", "sh", "-ec", script], LabWait.Patience, default);
        async Task<string> DoAsync(string script) =>
            await RunAsync(script) is var ended && ended.ExitCode == 0 ? ended.Output : throw new InvalidOperationException(ended.Excerpt);

        await DoAsync($$"""
            ip address add {{LabHost.AddressOf(1)}}/24 dev lab
            {{Spm}} domain create --lun {{run.At("lun")}} --io-timeout {{LabPool.IoTimeout}} --watchdog-timeout 0
            umask 077; mkdir {{run.At("fence")}}; echo '{{SimulatedBmc.Options}}' >{{run.At("fence/host2")}}
            echo '{"fenceDirectory": "{{run.At("fence")}}"}' >{{run.At("node.json")}}
            """);
        await run.Children.StartAsync("spm", "nsenter",
        [
            "-t", $"{network}", "-n", Spm, "node", "--config", run.At("node.json"), "--lun", run.At("lun"), "--host-id", "1",
            "--state", run.At("state"), "--listen", new Uri(Url).Authority, "--insecure-listen",
        ]);
        var victim = new LabNode(await run.BootAsync(2, lun), "/dev/sda");
        using var bmc = new SimulatedBmc($"{victim.Host.Pid}", $"{network}", Path.GetDirectoryName(run.At("bmc"))!);
        await victim.StartAsync("--activation dm");
        await DoAsync($"{Spm} volume create --size 1G --format raw --alias db --url {Url}");
        await victim.Host.DoAsync($"qemu-io --image-opts {await victim.ActivateAsync("db")} -c 'write -P 7 8M 1M'");

        victim.Host.Freeze();
        ToolOutcome? activated = null;
        var took = await LabWait.UntilAsync(LabWait.Patience, () => $"the disk is taken: {activated?.Excerpt}", async () =>
            (activated = await RunAsync($"{Spm} volume activate db --json --url {Url}")).ExitCode == 0);
        output.WriteLine($"figure: the disk is active elsewhere {took.TotalSeconds:0.0} s after its host froze, T = {LabPool.IoTimeout} s");
        Assert.Equal(["off", "on"], bmc.Switched);
        Assert.False(victim.Host.IsOn);
        using var reply = JsonDocument.Parse(activated!.Output);
        await DoAsync($"qemu-io -f raw 'nbd+unix://?socket={reply.RootElement.GetProperty("socket")}' -c 'read -P 7 8M 1M'");
    }
}
