using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Tests.Shared;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>Debian's fence_ipmilan against a management controller that kills a machine.</summary>
[Trait("suite", "cluster")]
public sealed class FencingTests : IDisposable
{
    const string AtA = "--url http://10.9.0.1:7400", AtB = "--url http://10.9.0.2:7400";

    readonly CliLun lun = CliLun.Of(40 * CliLun.Gib);
    readonly string folder = Directory.CreateTempSubdirectory("spm-machines-").FullName;

    public void Dispose()
    {
        lun.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_disk_is_taken_only_from_a_host_that_is_silent_twice_and_verifiably_off()
    {
        await using var a = await SimulatedMachine.StartAsync("hosta", folder);
        await using var b = await SimulatedMachine.StartAsync("hostb", folder);
        await using var network = await SimulatedMachine.StartAsync("switch", folder);
        await SimulatedMachine.ConnectAsync(network, (a, "10.9.0.1"), (b, "10.9.0.2"));
        using var bmc = new SimulatedBmc(b.Init, a.Init, folder);
        (await a.TypeAsync($"spm domain create --lun {lun.Path} --io-timeout 1 --watchdog-timeout 0")).Succeeded();
        await a.StartNodeAsync($"spm node --lun {lun.Path} --host-id 1 --listen 10.9.0.1:7400");
        await b.StartNodeAsync($"spm node --lun {lun.Path} --host-id 2 --listen 10.9.0.2:7400");
        (await a.TypeAsync($"spm volume create --size 1G --alias db {AtA}")).Succeeded();
        var socket = (await b.TypeAsync($"spm volume activate db --json {AtB}")).Succeeded().Json.GetProperty("socket").GetString();
        (await b.TypeAsync($"qemu-io -f qcow2 'nbd+unix://?socket={socket}' -c 'write -P 7 0 1M'")).Succeeded();
        (await a.TypeAsync($"spm host fence hostb --yes {AtA}")).Refused("no fence agent", "confirm-dead hostb");

        await ConfigureAsync(a, "agent=fence_scsi");
        (await a.TypeAsync($"spm host fence hostb --yes {AtA}")).Refused("instead of its power");

        // Only the node hangs: its machine still accepts connections.
        await ConfigureAsync(a, SimulatedBmc.Options.Replace(SimulatedBmc.Password, "wrong-password", StringComparison.Ordinal));
        (await b.TypeAsync("kill -STOP $(pidof spm)")).Succeeded();
        await RefusedUntilAsync(a, "its machine answers");

        await b.PlugAsync(false);
        await RefusedUntilAsync(a, "(action 'status' for host 'hostb') exited with");
        Assert.Empty(bmc.Switched);

        await ConfigureAsync(a, SimulatedBmc.Options);
        var doctor = await a.TypeAsync($$"""echo '{ "lun": "{{lun.Path}}" }' >/etc/spm/node.json; spm doctor {{AtA}}""");
        Assert.Contains("the agent reports that 'hostb' is on", doctor.Output, StringComparison.Ordinal);
        await NodeCluster.WaitAsync("the disk is active on hosta", async () =>
            (await a.TypeAsync($"spm volume activate db {AtA}")).ExitCode == 0);
        Assert.Equal(["off", "on"], bmc.Switched);
        Assert.False(Path.Exists($"/proc/{b.Init}/ns/net"));
        (await a.TypeAsync($"qemu-io -f qcow2 'nbd+unix://?socket={socket}' -c 'read -P 7 0 1M'")).Succeeded();
        await NodeCluster.WaitAsync("the event", async () =>
            (await a.TypeAsync($"spm events {AtA}")).Output.Contains("was fenced; volumes released: 1", StringComparison.Ordinal));
        var told = a.Log + (await a.TypeAsync($"spm events {AtA}")).Output;
        Assert.All([SimulatedBmc.Password, "wrong-password"], secret => Assert.DoesNotContain(secret, told, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_host_that_loses_power_with_its_controller_is_fenced_through_its_outlets()
    {
        Assert.SkipUnless(File.Exists("/usr/sbin/fence_dummy"), "fence_dummy: to simulate an outlet (Debian: fence-agents)");
        await using var a = await SimulatedMachine.StartAsync("hosta", folder);
        await using var b = await SimulatedMachine.StartAsync("hostb", folder);
        await using var network = await SimulatedMachine.StartAsync("switch", folder);
        await SimulatedMachine.ConnectAsync(network, (a, "10.9.0.1"), (b, "10.9.0.2"));
        (await a.TypeAsync($"spm domain create --lun {lun.Path} --io-timeout 1 --watchdog-timeout 0")).Succeeded();
        await a.StartNodeAsync($"spm node --lun {lun.Path} --host-id 1 --listen 10.9.0.1:7400");
        await b.StartNodeAsync($"spm node --lun {lun.Path} --host-id 2 --listen 10.9.0.2:7400");
        (await a.TypeAsync($"spm volume create --size 1G --alias db {AtA}")).Succeeded();
        (await b.TypeAsync($"spm volume activate db {AtB}")).Succeeded();

        // No controller listens at this address, so the agent need not wait long.
        await ConfigureAsync(a, $"{SimulatedBmc.Options}\npower_timeout=2");
        await b.PlugAsync(false);
        (await b.TypeAsync("kill -KILL $(pidof spm)")).Succeeded();
        await RefusedUntilAsync(a, "(action 'status' for host 'hostb') exited with");

        (await a.TypeAsync($$"""
            umask 77; mkdir /etc/spm/fence/hostb.level2
            for outlet in left right; do
                printf on >{{folder}}/$outlet
                printf 'agent=fence_dummy\nstatus_file={{folder}}/%s\n' $outlet >/etc/spm/fence/hostb.level2/$outlet
            done
            """)).Succeeded();
        var doctor = await a.TypeAsync($$"""echo '{ "lun": "{{lun.Path}}" }' >/etc/spm/node.json; spm doctor {{AtA}}""");
        Assert.Contains("the agent 'right' of level 2 reports that 'hostb' is on", doctor.Output, StringComparison.Ordinal);
        Assert.Contains("fence_ipmilan (action 'status' for host 'hostb') exited with", doctor.Output, StringComparison.Ordinal);
        string[] outlets = [$"{folder}/left", $"{folder}/right"];
        var untouched = outlets.Max(File.GetLastWriteTimeUtc);
        await NodeCluster.WaitAsync("the disk is active on hosta", async () =>
            (await a.TypeAsync($"spm volume activate db {AtA}")).ExitCode == 0);
        Assert.All(outlets, outlet => Assert.Equal(("on", true), (File.ReadAllText(outlet), File.GetLastWriteTimeUtc(outlet) > untouched)));
        await NodeCluster.WaitAsync("the event", async () =>
            (await a.TypeAsync($"spm events {AtA}")).Output.Contains("released: 1. Fence level 2 was used", StringComparison.Ordinal));
    }

    static async Task ConfigureAsync(SimulatedMachine machine, string options) =>
        (await machine.TypeAsync($"umask 77; mkdir -p /etc/spm/fence; echo '{options}' >/etc/spm/fence/hostb")).Succeeded();

    static Task<TimeSpan> RefusedUntilAsync(SimulatedMachine machine, string logged) => NodeCluster.WaitAsync(logged, async () =>
    {
        (await machine.TypeAsync($"sleep 1; spm volume activate db {AtA}")).Refused("is active for writing on 'hostb'");
        return machine.Log.Contains(logged, StringComparison.Ordinal);
    });
}
