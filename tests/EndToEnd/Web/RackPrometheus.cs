using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Availability;
using OvirtSpm.EndToEnd.Live;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>A real Prometheus with the project's alerts, which scrapes a rack's hosts.</summary>
sealed class RackPrometheus : IDisposable
{
    static readonly JsonNode dashboard = JsonNode.Parse(File.ReadAllText(Clone.At("docker/grafana/dashboards/ovirt-spm.json")))!;

    readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
    readonly string address = LivePool.FreeAddress()["tcp:".Length..];
    readonly long startedAt = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
    readonly Process process;

    public RackPrometheus(Rack rack, string token, params RackPort[] ports)
    {
        File.WriteAllText($"{rack.Folder}/prometheus.yml", $$"""
            global: { scrape_interval: 2s, evaluation_interval: 2s }
            rule_files: ['{{Clone.At("docker/alerts.yml")}}']
            scrape_configs:
              - job_name: spm
                scheme: https
                authorization: { credentials: '{{token}}' }
                tls_config: { insecure_skip_verify: true }
                static_configs: [{ targets: [{{string.Join(", ", ports.Select(port => $"'{port.Address}'"))}}] }]
            """);
        process = Process.Start("prometheus",
        [
            $"--config.file={rack.Folder}/prometheus.yml", $"--storage.tsdb.path={rack.Folder}/tsdb", $"--web.listen-address={address}",
            "--log.level=error",
        ]);
    }

    /// <summary>The dashboard's queries, by the title of their panel.</summary>
    public static ILookup<string, string> Queries { get; } = dashboard["panels"]!.AsArray()
        .SelectMany(panel => panel!["targets"]?.AsArray() ?? [], (panel, target) => (Panel: panel!, Target: target!))
        .ToLookup(one => $"{one.Panel["title"]}", one => $"{one.Target["expr"]}".Replace("$pool", "spm").Replace("$domain", ".*"));

    /// <summary>Waits until a panel with one figure shows this one.</summary>
    public Task ShowsAsync(string panel, double value) => Rack.UntilAsync($"'{panel}' shows {value}", async () =>
        await ValuesAsync(Queries[panel].Single(), onlyNow: true) is [var shown] && shown == value);

    /// <returns>The numbers of all series since the start, or now.</returns>
    public async Task<List<double>> ValuesAsync(string query, bool onlyNow = false)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var range = $"start={(onlyNow ? now : startedAt)}&end={now}&step=1";
        try
        {
            var reply = await http.GetStringAsync($"http://{address}/api/v1/query_range?query={Uri.EscapeDataString(query)}&{range}");
            var samples = JsonNode.Parse(reply)!["data"]!["result"]!.AsArray().SelectMany(series => series!["values"]!.AsArray());
            return [.. samples.Select(sample => double.Parse($"{sample![1]}", CultureInfo.InvariantCulture)).Where(double.IsFinite)];
        }
        catch (HttpRequestException starting) when (starting.StatusCode is null or System.Net.HttpStatusCode.ServiceUnavailable)
        {
            return [];
        }
    }

    public void Dispose()
    {
        process.Kill();
        process.WaitForExit();
        process.Dispose();
        http.Dispose();
    }
}
