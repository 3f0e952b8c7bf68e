using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Machines;

[Trait("suite", "cluster")]
public sealed class HostTroubleTests
{
    const string Node = "env SPM__WarmUp=false spm node --sleep none --domain /run/nas";

    [Fact]
    public async Task A_node_resumes_its_volumes_when_its_state_directory_is_lost_and_read_only()
    {
        using var files = new CliScratch();
        await using var host = await SimulatedMachine.StartAsync("a", Directory.CreateDirectory(files.PathOf("logs")).FullName);
        (await host.TypeAsync("mkdir /run/nas; spm domain create --kind file --domain /run/nas --io-timeout 1")).Succeeded();
        await host.StartNodeAsync($"echo $$ > /run/pid; exec {Node} --host-id 5");
        (await host.TypeAsync("spm volume create db --size 8M && spm volume activate db")).Succeeded();
        (await host.TypeAsync("kill $(cat /run/pid); tail --pid $(cat /run/pid) -s 0.1 -f /dev/null")).Succeeded();
        (await host.TypeAsync("mount -t tmpfs -o ro none /var/lib/spm")).Succeeded();

        await RefusedAsync("--host-id 6", "Start the node with --host-id 5");
        await RefusedAsync("--listen 10.9.0.9:7400", "10.9.0.9 is not an address of this host");
        await host.StartNodeAsync(Node);
        await host.SaysAsync("host id 5 held, generation 2");
        Assert.Contains("/var/lib/spm is read-only", (await host.TypeAsync("spm status")).Output, StringComparison.Ordinal);
        (await host.TypeAsync("spm volume deactivate db")).Succeeded();

        async Task RefusedAsync(string options, string advice)
        {
            var ended = await host.TypeAsync($"{Node} {options}");
            Assert.Equal(1, ended.ExitCode);
            Assert.Contains(advice, ended.Error, StringComparison.Ordinal);
        }
    }
}
