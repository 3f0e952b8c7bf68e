using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>What README.md says, typed on two machines.</summary>
[Trait("suite", "product")]
public sealed partial class TwoMachinesTests : IAsyncLifetime
{
    const string One = "192.0.2.1", Two = "192.0.2.2", Local = "--url http://127.0.0.1:7400";

    readonly CliLun lun = CliLun.Of(12 * CliLun.Gib);
    readonly string folder = Directory.CreateTempSubdirectory("spm-machines-").FullName;
    SimulatedMachine hosta = null!, hostb = null!;

    public async ValueTask InitializeAsync()
    {
        hosta = await SimulatedMachine.StartAsync("hosta", folder);
        hostb = await SimulatedMachine.StartAsync("hostb", folder);
        await SimulatedMachine.ConnectAsync(hosta, One, hostb, Two);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in new[] { hosta, hostb }.OfType<SimulatedMachine>())
        {
            await machine.DisposeAsync();
        }
        lun.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task The_commands_of_the_README_make_a_pool_in_which_every_host_creates_activates_and_extends()
    {
        var commands = ReadmeCommands();
        Assert.Equal(["init", "join", "disk create db"], commands.Select(command => Verb().Match(command).Groups[1].Value));
        // Without systemd there is nothing that starts the node.
        Assert.Matches("takeover +proven", (await hosta.TypeAsync(commands[0] + " --takeover proven")).Succeeded().Output);
        var plan = (await hosta.TypeAsync(commands[0] + " --io-timeout 1 --watchdog-timeout 0 --yes")).Succeeded().Output;
        Assert.Contains("Start the node: spm node", plan, StringComparison.Ordinal);
        Assert.Matches("takeover +quick", plan);
        Assert.Matches("guard +on", (await hosta.TypeAsync($"spm domain guard show --domain {lun.Path}")).Succeeded().Output);
        await hosta.StartNodeAsync("spm node");
        Assert.DoesNotContain("takeover", (await hostb.TypeAsync(commands[1] + " --yes")).Succeeded().Output, StringComparison.Ordinal);
        await hostb.StartNodeAsync("spm node");
        await Task.WhenAny(hosta.SaysAsync("SPM with epoch"), hostb.SaysAsync("SPM with epoch"));
        (await hosta.TypeAsync(commands[2])).Succeeded();
        Assert.Matches("takeover +quick", (await hosta.TypeAsync("spm domain info")).Succeeded().Output);
        (await hostb.TypeAsync($"spm volume create --size 1G --alias second --url http://{Two}:7400")).Succeeded();
        foreach (var (machine, address, volume) in new[] { (hosta, One, "db"), (hostb, Two, "second") })
        {
            (await machine.TypeAsync($"spm volume activate {volume} --url http://{address}:7400")).Succeeded();
            (await machine.TypeAsync($"spm volume extend {volume} 512M --url http://{address}:7400")).Succeeded();
            var status = (await machine.TypeAsync($"spm status --url http://{address}:7400 --json")).Succeeded().Json;
            Assert.Equal(512 * CliLun.Mib, status.GetProperty("active")[0].GetProperty("allocatedBytes").GetInt64());
            Assert.DoesNotContain("--listen", $"{status.GetProperty("warnings")}", StringComparison.Ordinal);
        }
        // On each of them people ask their own node, whoever the SPM is; a disk goes the same way.
        foreach (var machine in new[] { hosta, hostb })
        {
            (await machine.TypeAsync($"head -c 8M /dev/urandom > /run/disk; spm volume import /run/disk --format raw --alias from-{machine.Name}")).Succeeded();
            (await machine.TypeAsync($"spm volume export from-{machine.Name} /run/back-{machine.Name} --format raw && cmp /run/disk /run/back-{machine.Name}")).Succeeded();
            (await machine.TypeAsync("spm host handover")).Succeeded();
        }
        // From elsewhere nobody is answered without a token, root or not.
        (await hosta.TypeAsync($"spm volume list --url http://{Two}:7400")).Refused(
            "a program on another machine may not access this node without a token");
        (await hostb.TypeAsync($"spm volume delete db --url http://{One}:7400")).Refused(
            "a program on another machine may not access this node without a token");

        // With one everything goes over TLS, whichever node is the SPM; also a disk, which is larger than a request may be.
        Assert.All((await hosta.TypeAsync("spm host list --json")).Succeeded().Json.EnumerateArray(), host => Assert.Equal("only", host.GetProperty("tls").GetString()));
        var token = (await hostb.TypeAsync("spm access add \"Ann's laptop\" --role operator --for 90d")).Succeeded().Output.Trim();
        foreach (var (machine, other) in new[] { (hosta, Two), (hostb, One) })
        {
            var laptop = $"SPM_URL={other} SPM_TOKEN={token} spm volume";
            (await machine.TypeAsync($"{laptop} import /run/disk --format raw --alias laptop && {laptop} export laptop /run/laptop --format raw && cmp /run/disk /run/laptop && rm /run/laptop && {laptop} delete laptop")).Succeeded();
        }
        await PasteAddressesAsync(token);
    }

    /// Every host told the others http://127.0.0.1:7400: its own guests got no space, and nothing said why.
    [Fact]
    public async Task Nodes_that_listen_for_their_own_host_only_say_what_is_wrong_and_which_option_mends_it()
    {
        (await hosta.TypeAsync($"spm domain create --lun {lun.Path} --io-timeout 1 --watchdog-timeout 0")).Succeeded();
        await hosta.StartNodeAsync($"spm node --lun {lun.Path} --host-id 1");
        Assert.Contains("other hosts cannot reach http://127.0.0.1:7400", hosta.Log, StringComparison.Ordinal);
        await hosta.SaysAsync("SPM with epoch");
        (await hosta.TypeAsync($"spm volume create --size 1G --alias db {Local}")).Succeeded();
        Assert.DoesNotContain("--listen", (await hosta.TypeAsync("spm status")).Succeeded().Output, StringComparison.Ordinal);

        await hostb.StartNodeAsync($"spm node --lun {lun.Path} --host-id 2");
        await Task.WhenAll(hosta.SaysAsync("WARNING: 'hostb' (host id 2) is another machine"), hostb.SaysAsync("WARNING: 'hosta' (host id 1) is another machine"));
        Assert.Contains("--listen ADDRESS:7400", (await hosta.TypeAsync("spm status")).Succeeded().Output, StringComparison.Ordinal);
        Assert.Contains("cannot get space for its guests", (await hostb.TypeAsync("spm status")).Succeeded().Output,
            StringComparison.Ordinal);
        (await hostb.TypeAsync($"spm volume create --size 1G {Local}")).Refused("the SPM, 'hosta' (host id 1)", "--listen ADDRESS:7400");
        (await hostb.TypeAsync($"spm volume activate db {Local}")).Succeeded();
        (await hostb.TypeAsync($"spm volume extend db 512M {Local}")).Refused("the SPM, 'hosta' (host id 1)", "--listen ADDRESS:7400");
    }

    /// <summary>The addresses that a host prints have TLS, and work in <c>--url</c> and in curl.</summary>
    async Task PasteAddressesAsync(string token)
    {
        foreach (var command in new[] { "spm host list", "spm host list --json", "spm status", "spm status --json --on hostb" })
        {
            var printed = (await hosta.TypeAsync(command)).Succeeded().Output;
            Assert.Contains("https://", printed, StringComparison.Ordinal);
            Assert.DoesNotContain("http://", printed, StringComparison.Ordinal);
        }
        var url = (await hosta.TypeAsync("spm status --json")).Succeeded().Json.GetProperty("url").GetString();
        (await hosta.TypeAsync($"spm volume export from-hosta /run/pasted --format raw --url {url} && cmp /run/disk /run/pasted"))
            .Succeeded();
        (await hostb.TypeAsync($"spm status --url {url}")).Refused("SPM_TOKEN");
        (await hostb.TypeAsync($"SPM_TOKEN={token} spm status --url {url} && spm access ca >/run/ca")).Succeeded();
        var listed = await hostb.TypeAsync($"curl -fsS --noproxy '*' --cacert /run/ca -H 'Authorization: Bearer {token}' {url}/v1/hosts");
        Assert.All(listed.Succeeded().Json.EnumerateArray(),
            host => Assert.StartsWith("https://", host.GetProperty("url").GetString(), StringComparison.Ordinal));
    }

    /// <summary>README's commands up to the first disk, with this test's LUN.</summary>
    string[] ReadmeCommands() =>
        [.. ManualSection.ReadmeCommands().Take(3).Select(line => line.Replace("/dev/mapper/WWID", lun.Path, StringComparison.Ordinal))];

    [GeneratedRegex("^spm ([a-z ]*[a-z])")]
    private static partial Regex Verb();
}
