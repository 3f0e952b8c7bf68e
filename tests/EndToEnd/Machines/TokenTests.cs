using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>Two machines with a pool each: what programs of other makers, and the other pool, get with a token and without.</summary>
[Trait("suite", "product")]
public sealed class TokenTests : IAsyncLifetime
{
    const string One = "192.0.2.1", Two = "192.0.2.2";

    readonly CliLun luna = CliLun.Of(12 * CliLun.Gib), lunb = CliLun.Of(12 * CliLun.Gib);
    readonly string folder = Directory.CreateTempSubdirectory("spm-machines-").FullName;
    SimulatedMachine hosta = null!, hostb = null!;

    public async ValueTask InitializeAsync()
    {
        hosta = await SimulatedMachine.StartAsync("hosta", folder);
        hostb = await SimulatedMachine.StartAsync("hostb", folder);
        await SimulatedMachine.ConnectAsync(hosta, One, hostb, Two);
        await Task.WhenAll(StartAsync(hosta, luna, One), StartAsync(hostb, lunb, Two));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in new[] { hosta, hostb }.OfType<SimulatedMachine>())
        {
            await machine.DisposeAsync();
        }
        luna.Dispose();
        lunb.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    /// One file to trust and one header: Prometheus and browsers need no more.
    [Fact]
    public async Task Curl_gets_with_a_token_what_its_role_allows_and_otherwise_nothing()
    {
        Assert.SkipUnless(CliTool.Exists("curl"), "curl: judges what a node shows to people (Debian: curl)");
        var token = (await hostb.TypeAsync("spm access add prometheus --role metrics")).Succeeded().Output.Trim();
        await File.WriteAllTextAsync(Path.Combine(folder, "ca.pem"), (await hostb.TypeAsync("spm access ca")).Succeeded().Output, TestContext.Current.CancellationToken);
        Assert.Equal(("200", "403", "401"), (await AskAsync("https", "/metrics", token), await AskAsync("https", "/v1/volumes", token), await AskAsync("https", "/metrics")));
        // Who sent a secret that others could read should know.
        Assert.Equal(("401", "401", "200"), (await AskAsync("http", "/metrics", token), await AskAsync("http", "/metrics"), await AskAsync("http", "/healthz")));

        (await hostb.TypeAsync("spm access remove prometheus")).Succeeded();
        await NodeCluster.WaitAsync("the token is worth nothing any more", async () => await AskAsync("https", "/metrics", token) == "401");
    }

    [Fact(Explicit = true)]
    public async Task Volumes_move_between_pools_of_different_machines_and_back()
    {
        (await hosta.TypeAsync("head -c 8M /dev/urandom > /run/disk; spm volume import /run/disk --format raw --alias db")).Succeeded();
        (await hosta.TypeAsync($"spm volume move db --to-url {Two}")).Refused("without a token");
        var token = (await hostb.TypeAsync("spm access add pool-a --role operator")).Succeeded().Output.Trim();
        (await hosta.TypeAsync($"SPM_TOKEN={token} spm volume move db --to-url {Two}")).Succeeded();
        Assert.Equal("[]", (await hosta.TypeAsync("spm volume list --json")).Succeeded().Output.Trim());
        // What the other pool was allowed for the move is over.
        Assert.Empty((await hosta.TypeAsync("spm access list --json")).Succeeded().Json.GetProperty("grants").EnumerateArray());

        (await hosta.TypeAsync($"SPM_TOKEN={token} spm volume move db --url {Two}")).Succeeded();
        (await hosta.TypeAsync("spm volume export db /run/back --format raw && cmp /run/disk /run/back")).Succeeded();
    }

    static async Task StartAsync(SimulatedMachine machine, CliLun lun, string address)
    {
        (await machine.TypeAsync($"spm domain create --lun {lun.Path} --io-timeout 1 --watchdog-timeout 0")).Succeeded();
        // As people know such addresses.
        await machine.StartNodeAsync($"spm node --lun {lun.Path} --host-id 1 --listen 0.0.0.0:7400 --advertise https://{address}:7400");
        await machine.SaysAsync("SPM with epoch");
        await NodeCluster.WaitAsync("the pool has its authority", async () => (await machine.TypeAsync("spm access ca")).ExitCode == 0);
    }

    /// <returns>The status.</returns>
    async Task<string> AskAsync(string scheme, string path, string? token = null) =>
        (await hosta.TypeAsync($"curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' --cacert {folder}/ca.pem {(token is null ? "" : $"-H 'Authorization: Bearer {token}'")} {scheme}://{Two}:7400{path}")).Output;
}
