using System.Text.Json.Nodes;
using OvirtSpm.Interop.Nodes;

namespace OvirtSpm.Interop.Live;

[Trait("suite", "product")]
public sealed class DashboardTests
{
    /// <summary>Queries with these parts have a result only while something is wrong.</summary>
    static readonly string[] faults = ["spm_interim == 1", "spm_domain_up == 0", "spm_events_dropped_total", "ALERTS"];

    [Fact]
    public async Task Every_query_has_a_result_in_a_Prometheus_that_scrapes_real_nodes()
    {
        Assert.SkipUnless(Environment.GetEnvironmentVariable("PATH")!.Split(':').Any(folder => File.Exists($"{folder}/prometheus")),
            "prometheus: it runs the dashboard's queries. './spm test product' unpacks it.");
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var (run, address) = (pool.Cluster.Run, LivePool.FreeAddress()["tcp:".Length..]);
        var targets = pool.Nodes.Select(node => $"{{ targets: ['{new Uri(node.Url).Authority}'], labels: {{ host: h{node.HostId} }} }}");
        await File.WriteAllTextAsync(run.At("prometheus.yml"), $$"""
            global: { scrape_interval: 1s }
            rule_files: ['{{Clone.At("docker/alerts.yml")}}']
            scrape_configs: [{ job_name: ovirt-spm, static_configs: [{{string.Join(", ", targets)}}] }]
            """);
        await pool.Cluster.Children.StartAsync("prometheus", "prometheus",
            [$"--config.file={run.At("prometheus.yml")}", $"--storage.tsdb.path={run.At("tsdb")}", $"--web.listen-address={address}"]);
        await pool.SpmAsync("disk create idle 8M");
        await pool.SpmAsync($"backup create idle --auto --to {run.At("backups")}");
        await pool.Guest.StartAsync(pool.Host);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        async Task<JsonArray> QueryAsync(string query) => JsonNode.Parse(
            await http.GetStringAsync($"http://{address}/api/v1/query?query={Uri.EscapeDataString(query)}"))!["data"]!["result"]!.AsArray();
        await LivePool.WaitAsync("Prometheus is ready", () => File.ReadAllText(run.Log("prometheus")).Contains("Server is ready"));
        await NodeCluster.WaitAsync("both nodes are scraped", async () => (await QueryAsync("up == 1")).Count == 2);

        await pool.SpmAsync("disk snapshot db");
        await pool.Guest.FillAsync();

        var dashboard = JsonNode.Parse(await File.ReadAllTextAsync(Clone.At("docker/grafana/dashboards/ovirt-spm.json")))!;
        foreach (var query in dashboard["panels"]!.AsArray().SelectMany(panel => panel!["targets"]!.AsArray(), (_, it) => $"{it!["expr"]}"))
        {
            await NodeCluster.WaitAsync($"{query} has a result", async () => await QueryAsync(query) is var series
                && (query.Contains("spm_disk_") ? series is [{ } first, ..] && $"{first["metric"]!["disk"]}" == "db"
                    : series.Count > 0 || faults.Any(query.Contains)));
        }
    }
}
