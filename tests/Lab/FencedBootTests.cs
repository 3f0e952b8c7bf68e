using OvirtSpm.Lab.Hosts;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab;

/// <summary>A virtual host is suspended, its agent calls it off, and it resumes. The SPM is not emulated.</summary>
[Trait("suite", "lab-maps")]
public sealed class FencedBootTests
{
    /// <summary>The host must return within 8 T, although the fence takes 3 T.</summary>
    private const int IoTimeout = 5;

    private static readonly string Url = $"http://{LabHost.AddressOf(1)}:{LabNode.Port}";
    private static readonly string Spm = Path.Combine(AppContext.BaseDirectory, "spm");

    [Fact]
    public async Task R40_a_fenced_boot_that_resumes_cannot_write_through_its_open_map()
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
            {{Spm}} domain create --domain {{run.At("lun")}} --io-timeout {{IoTimeout}} --watchdog-timeout 0
            umask 077; mkdir {{run.At("fence")}}; echo agent={{run.At("agent")}} >{{run.At("fence/host2")}}
            printf '%s\n' '#!/bin/sh' 'action=$(sed -n s/^action=//p); echo $action >>$0.log; [ $action != status ] || exit 2' \
                >{{run.At("agent")}}
            chmod 700 {{run.At("agent")}}
            echo '{"lun": "{{run.At("lun")}}", "fenceDirectory": "{{run.At("fence")}}", "messages": "http"}' >{{run.At("node.json")}}
            """);
        await run.Children.StartAsync("spm", "nsenter",
        [
            "-t", $"{network}", "-n", Spm, "node", "--config", run.At("node.json"), "--host-id", "1",
            "--state", run.At("state"), "--listen", new Uri(Url).Authority, "--insecure-listen",
        ]);
        var victim = new LabNode(await run.BootAsync(2, lun), "/dev/sda");
        await victim.StartAsync("--activation dm --tail --messages http");
        await DoAsync($"{Spm} volume create --size 1G --alias db --url {Url}");
        var map = (await victim.ActivateAsync("db"))["filename"];
        // The map stays open, as a guest's does. The writes lie behind the image's header and tables.
        await victim.Host.DoAsync($"setsid sleep 9999 <>{map} >/dev/null 2>&1 &");
        var write = $"dd if=/dev/urandom of={map} bs=1M seek=16 count=1 oflag=direct conv=notrunc";
        await victim.Host.DoAsync(write);
        await LabWait.UntilAsync(LabWait.Patience, () => "the doctor fails the agent that calls the running host off", async () =>
            (await RunAsync($"{Spm} doctor --config {run.At("node.json")} --url {Url}")).Output.Contains("but that host is running"));

        victim.Host.Freeze();
        Assert.Contains("It is still off", await DoAsync($"{Spm} host fence host2 --yes --url {Url}"));
        victim.Host.Thaw();

        await LabWait.UntilAsync(
            LabWait.Patience, () => $"the write fails: {victim.Log}", async () => (await victim.Host.RunAsync(write)).ExitCode != 0);
        Assert.Contains("because this host was fenced", victim.Log);
        Assert.DoesNotContain(" linear 8:", await victim.Host.DoAsync("dmsetup table"));
        Assert.DoesNotContain("on", await File.ReadAllLinesAsync(run.At("agent.log")));
        await LabWait.UntilAsync(LabWait.Patience, () => "health is critical", async () =>
            (await RunAsync($"{Spm} health --json --url {Url}")).Output.Contains("fenced-host-runs"));
    }
}
