using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Released;

/// Whoever has disks in a domain of an earlier release keeps them: it is read, led and changed by the program of now.
[Trait("suite", "formats")]
public sealed class ReleasedDomainTests
{
    /// <summary>The node that led each of these domains, killed with its first volume active.</summary>
    const string DeadHost = "alpha";

    public static TheoryData<string> Releases => [.. ReleasedDomain.All];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_domain_of_a_release_is_whole_and_reads_as_that_release_read_it(string release)
    {
        using var domain = await ReleasedDomain.UnpackAsync(release);
        var before = domain.Fingerprint;
        ReleasedDomain.AssertKept(domain.Volumes, await OfflineAsync(domain, "volume", "list"));
        foreach (var check in new[] { "domain", "metadata" })
        {
            Assert.True((await OfflineAsync(domain, check, "check")).GetProperty("ok").GetBoolean());
        }
        var journal = await OfflineAsync(domain, "journal", "show");
        Assert.Equal((0, 0), (journal.GetProperty("open").GetArrayLength(), journal.GetProperty("damage").GetArrayLength()));
        Assert.Equal(domain.Volumes.GetArrayLength(), journal.GetProperty("keptAnswers").GetInt32());
        Assert.Equal(before, domain.Fingerprint);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_node_leads_a_domain_of_a_release_and_its_volumes_keep_their_content_through_every_change(string release)
    {
        DemoTools.Need("setpriv");
        using var domain = await ReleasedDomain.UnpackAsync(release);
        await using var cluster = NodeCluster.On(domain.Lun, "");
        var node = await cluster.StartAsync(2);
        await NodeCluster.LeaderAsync([node]);
        Task<CliResult> AskAsync(params string[] words) => CliSpm.RunAsync([.. words, "--url", node.Url, "--json"]);
        async Task<Dictionary<string, JsonElement>> ListAsync() =>
            (await AskAsync("volume", "list")).Succeeded().Json.EnumerateArray().ToDictionary(volume => volume.GetProperty("alias").GetString()!);

        // The host's life is looked at since this node runs, the SPM's lease since before.
        await NodeCluster.WaitAsync($"'{DeadHost}' counts as dead", async () =>
            (await AskAsync("host", "confirm-dead", DeadHost, "--yes", DeadHost)).IsCivil().ExitCode == 0);
        foreach (var (volume, sum) in domain.Contents)
        {
            (await AskAsync("volume", "export", volume, domain.PathOf(volume), "--format", "raw")).Succeeded();
            Assert.Equal((volume, sum), (volume, await ReleasedDomain.SumAsync(domain.PathOf(volume))));
        }

        var first = await ListAsync();
        (await AskAsync("volume", "extend", "base", "512M")).Succeeded();
        (await AskAsync("volume", "create", "--parent", "base", "--alias", "later")).Succeeded();
        var second = await ListAsync();
        // R51: as a parent, it has returned the extents that it did not use.
        Assert.Equal(("internal", 128 * CliLun.Mib),
            (second["base"].GetProperty("role").GetString(), second["base"].GetProperty("allocatedBytes").GetInt64()));
        Assert.Equal(second["base"].GetProperty("volume").GetString(), second["later"].GetProperty("parent").GetString());

        (await AskAsync("volume", "merge", "snap1")).Succeeded();
        (await AskAsync("volume", "delete", "rawdisk")).Succeeded();
        Assert.Equal([.. first.Keys.Except(["snap1", "rawdisk"]).Append("later").Order(StringComparer.Ordinal)], (await ListAsync()).Keys.Order(StringComparer.Ordinal));
        (await AskAsync("volume", "export", "imported", domain.PathOf("merged"), "--format", "raw")).Succeeded();
        var merged = first["snap1"].GetProperty("volume").GetString();
        Assert.Equal(domain.Contents.Single(content => content.Volume == merged).Sum, await ReleasedDomain.SumAsync(domain.PathOf("merged")));

        // Without a node, too.
        await node.EndAsync();
        Assert.Equal(640 * CliLun.Mib, (await OfflineAsync(domain, "volume", "extend", "later", "600M")).GetProperty("allocatedBytes").GetInt64());
        Assert.True((await OfflineAsync(domain, "domain", "check")).GetProperty("ok").GetBoolean());
        Assert.True((await OfflineAsync(domain, "metadata", "check")).GetProperty("ok").GetBoolean());
    }

    static async Task<JsonElement> OfflineAsync(ReleasedDomain domain, params string[] words) => (await CliSpm.RunAsync([.. words, "--lun", domain.Lun, "--json"])).Succeeded().Json;
}
