using OvirtSpm.Lab.Hosts;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab;

/// <summary>R65 with device-mapper on dm-multipath. The SPM is not emulated, and the test does multipathd's work.</summary>
[Trait("suite", "lab-paths")]
public sealed class MappedWithdrawalTests
{
    private const string Wwid = "36001405abcdef0123456789abcdef065";

    private static readonly string Url = $"http://{LabHost.AddressOf(1)}:{LabNode.Port}";

    private static readonly string Spm = Path.Combine(AppContext.BaseDirectory, "spm");

    [Fact(Explicit = true)]
    public async Task R65_a_host_withdraws_once_multipath_gives_up_and_its_open_map_never_writes_again()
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
            {{Spm}} domain create --domain {{run.At("lun")}} --io-timeout {{LabPool.LongIoTimeout}} --watchdog-timeout 0
            echo '{"lun": "{{run.At("lun")}}", "fenceDirectory": "{{run.At("fence")}}", "messages": "http"}' >{{run.At("node.json")}}
            """);
        await run.Children.StartAsync("spm", "nsenter",
        [
            "-t", $"{network}", "-n", Spm, "node", "--config", run.At("node.json"), "--host-id", "1",
            "--state", run.At("state"), "--listen", new Uri(Url).Authority, "--insecure-listen",
        ]);
        var host = await run.BootAsync(2, lun);
        await host.DoAsync($"dmsetup create {Wwid} --uuid mpath-{Wwid} --table "
            + $"'0 {48 << 20} multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 /dev/sda 1' && dmsetup mknodes");
        var victim = new LabNode(host, $"wwid:{Wwid}");
        await victim.StartAsync("--activation dm --tail --messages http");
        await DoAsync($"{Spm} volume create --size 1G --alias db --url {Url}");
        var map = (await victim.ActivateAsync("db"))["filename"];
        // The map stays open, as a guest's does. The writes lie behind the image's header and tables.
        await host.DoAsync($"setsid sleep 9999 <>{map} >/dev/null 2>&1 &");
        var write = $"dd if=/dev/urandom of={map} bs=1M seek=16 count=1 oflag=direct conv=notrunc";
        await host.DoAsync(write);
        var fence = $"{Spm} host fence host2 --yes --url {Url}";

        await host.DoAsync($"dmsetup message {Wwid} 0 fail_path /dev/sda");
        var queued = host.RunAsync(write);
        Assert.Contains("has no fence agent", (await RunAsync(fence)).Errors);
        await host.DoAsync($"dmsetup message {Wwid} 0 fail_if_no_path");
        Assert.NotEqual(0, (await queued).ExitCode);

        Assert.Contains("has withdrawn", await DoAsync(fence));
        await host.DoAsync($"dmsetup message {Wwid} 0 reinstate_path /dev/sda");

        Assert.NotEqual(0, (await host.RunAsync(write)).ExitCode);
        var lunNumber = (await host.DoAsync($"dmsetup info -c --noheadings -o major,minor {Wwid}")).Trim();
        Assert.DoesNotContain($" linear {lunNumber} ", await host.DoAsync("dmsetup table"));
        await DoAsync($"{Spm} volume activate db --url {Url}");
        await LabWait.UntilAsync(LabWait.Patience, () => "health names the withdrawal", async () =>
            (await RunAsync($"{Spm} health --json --url {Url}")).Output.Contains("host-withdrawn"));
    }
}
