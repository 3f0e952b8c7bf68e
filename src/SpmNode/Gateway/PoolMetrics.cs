using System.Text;

namespace OvirtSpm.SpmNode.Gateway;

/// <summary>Merges the metrics of a host's nodes into one page, with the label <c>domain</c>.</summary>
static class PoolMetrics
{
    /// <param name="pages">Each domain's metrics text, which is null if its node did not respond.</param>
    public static string Merge(IEnumerable<(string Domain, string? Page)> pages)
    {
        // Prometheus requires the samples of a metric to be together, below one HELP and one TYPE line.
        OrderedDictionary<string, (List<string> Header, StringBuilder Samples)> metrics = [];
        foreach (var (domain, page) in pages)
        {
            var up = "# HELP spm_domain_up Whether the domain's node responded to the gateway.\n# TYPE spm_domain_up gauge\n"
                + $"spm_domain_up {(page is null ? 0 : 1)}\n";
            var metric = "";
            foreach (var line in (up + page).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                if (line.Split(' ', 4) is ["#", "HELP" or "TYPE", var name, ..])
                {
                    metrics.TryAdd(metric = name, ([], new()));
                    metrics[metric].Header.Add(line);
                }
                else if (line[0] != '#' && line.IndexOfAny(['{', ' ']) is > 0 and var end)
                {
                    var rest = line[end] == '{' ? $",{line[(end + 1)..]}" : $"}}{line[end..]}";
                    metrics[metric].Samples.Append($"{line[..end]}{{domain=\"{domain}\"{rest}\n");
                }
            }
        }
        return string.Concat(metrics.Values.Select(one => $"{string.Join('\n', one.Header.DistinctBy(line => line[..6]))}\n{one.Samples}"));
    }
}
