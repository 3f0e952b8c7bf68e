using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

[Trait("suite", "product")]
public sealed partial class DashboardTests
{
    /// <summary>Queries with these parts have a result only in a failure, or with libvirt. <c>WatchedFailoverTests</c> has both.</summary>
    static readonly string[] rare = ["ALERTS", ") == 0", "absent(", "spm_host_free_memory_bytes", "guest_host!="];

    [Fact]
    public async Task With_the_scrape_configuration_of_the_manual_every_query_has_named_series_for_each_pool()
    {
        DemoTools.Need("prometheus");
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var address = await StartPrometheusAsync(pool);
        await pool.SpmAsync("disk create idle 8M");
        await pool.SpmAsync($"backup create idle --auto --to {pool.Cluster.Run.At("backups")}");
        await pool.RefusedAsync($"backup create idle --auto --existing --to {pool.Cluster.Run.At("unmounted")}", "does not exist");
        await pool.Guest.StartAsync(pool.Host);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        async Task<List<JsonNode>> QueryAsync(string query, string pools = "(spm|other)", string domains = ".*")
        {
            var filled = Uri.EscapeDataString(query.Replace("$pool", pools).Replace("$domain", domains));
            var reply = JsonNode.Parse(await http.GetStringAsync($"http://{address}/api/v1/query?query={filled}"))!;
            return [.. reply["data"]!["result"]!.AsArray().Select(series => series!["metric"]!)];
        }
        await LivePool.WaitAsync(
            "Prometheus is ready", () => File.ReadAllText(pool.Cluster.Run.Log("prometheus")).Contains("Server is ready"));
        await NodeCluster.WaitAsync("both nodes are scraped by both jobs", async () => (await QueryAsync("up == 1")).Count == 4);

        await pool.SpmAsync("disk snapshot db");
        await pool.Guest.FillAsync();

        var dashboard = JsonNode.Parse(await File.ReadAllTextAsync(Clone.At("docker/grafana/dashboards/ovirt-spm.json")))!;
        foreach (var target in dashboard["panels"]!.AsArray().SelectMany(panel => panel!["targets"]?.AsArray() ?? []))
        {
            var (query, legend) = ($"{target!["expr"]}", $"{target["legendFormat"]}");
            // Prometheus scrapes once a minute by default, and a rate needs several samples.
            Assert.DoesNotMatch(@"\[(\d+s|[1-3]m)\]", query);
            await NodeCluster.WaitAsync($"{query} has a result for each pool", async () =>
                (await QueryAsync(query)).DistinctBy(series => $"{series["job"]}").Count() == 2 || rare.Any(query.Contains));
            var names = (await QueryAsync(query))
                .ConvertAll(series => Label().Replace(legend, label => $"{series[label.Groups[1].Value]}"));
            // Both jobs scrape the same nodes, and 'up' has no domain to tell them apart.
            Assert.True(names.Distinct().Count() == names.Count || query.Contains(" up{"), query);
            Assert.DoesNotContain(names, string.IsNullOrWhiteSpace);
            Assert.All(await QueryAsync(query, pools: "spm"), series => Assert.Equal("spm", $"{series["job"]}"));
            if (query.Contains("$domain") && !query.Contains(" up{"))
            {
                Assert.All(await QueryAsync(query, domains: "nas"), series => Assert.Equal("nas", $"{series["domain"]}"));
            }
        }
        foreach (var variable in dashboard["templating"]!["list"]!.AsArray().Where(one => $"{one!["type"]}" == "query"))
        {
            var parts = LabelValues().Match($"{variable!["query"]}").Groups;
            Assert.Contains(await QueryAsync(parts[1].Value), series => $"{series[parts[2].Value]}" is "other" or "nas");
        }
    }

    [Fact(Explicit = true)]
    public async Task The_dashboard_matches_the_schema_of_Grafana()
    {
        DemoTools.Need("npm");
        await CliTool.RunAsync(Clone.At("tests/grafana-schema.sh"));
    }

    /// <summary>A second job stands for another pool, whose hosts name their domain.</summary>
    /// <returns>Its address.</returns>
    static async Task<string> StartPrometheusAsync(LivePool pool)
    {
        var (run, address) = (pool.Cluster.Run, LivePool.FreeAddress()["tcp:".Length..]);
        var nodes = pool.Nodes.Select(node => new Uri(node.Url).Authority).ToList();
        await NodeCluster.WaitAsync("the pool has its CA", async () =>
            await pool.Nodes[0].Client.AskAsync(new AuthorityRequest()) is not null);
        await File.WriteAllTextAsync(run.At("spm.token"), await pool.SpmAsync("access add prometheus --role metrics"));
        await File.WriteAllTextAsync(run.At("spm-ca.pem"), await pool.SpmAsync("access ca"));
        var manual = ManualSection.Blocks("guides/monitoring.md")
            .Single(block => block.StartsWith("scrape_configs:", StringComparison.Ordinal))
            .Replace("/etc/prometheus/spm.token", run.At("spm.token")).Replace("/etc/prometheus/spm-ca.pem", run.At("spm-ca.pem"))
            .Replace("192.0.2.1:7400", nodes[0]).Replace("192.0.2.2:7400", nodes[1]);
        Assert.DoesNotContain("192.0.2.", manual);
        await File.WriteAllTextAsync(run.At("prometheus.yml"), $$"""
            global: { scrape_interval: 1s }
            rule_files: ['{{Clone.At("docker/alerts.yml")}}']
            {{manual}}
              - { job_name: other, static_configs: [{ targets: ['{{nodes[0]}}', '{{nodes[1]}}'], labels: { domain: nas } }] }
            """);
        await pool.Cluster.Children.StartAsync("prometheus", "prometheus",
            [$"--config.file={run.At("prometheus.yml")}", $"--storage.tsdb.path={run.At("tsdb")}", $"--web.listen-address={address}"]);
        return address;
    }

    [GeneratedRegex(@"\{\{(\w+)\}\}")]
    private static partial Regex Label();

    [GeneratedRegex(@"^label_values\((.*), (\w+)\)$")]
    private static partial Regex LabelValues();
}
