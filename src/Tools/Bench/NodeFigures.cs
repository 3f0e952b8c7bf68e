using System.Globalization;

namespace OvirtSpm.Tools.Bench;

/// <summary>A snapshot of a node's unlabelled metrics.</summary>
sealed class NodeFigures(string[] lines)
{
    public static async Task<NodeFigures> ReadAsync(NodeProcess node, CancellationToken stop) =>
        new((await node.Api.MetricsAsync().WaitAsync(stop)).Split('\n'));

    public double this[string name] => double.Parse(lines.Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[name.Length..], CultureInfo.InvariantCulture);

    /// <param name="since">An earlier snapshot to measure from; null to measure from the node's start.</param>
    public double MeanMilliseconds(string histogram, NodeFigures? since = null)
    {
        double Added(string part) => this[histogram + part] - (since?[histogram + part] ?? 0);
        return Math.Round(1000 * Added("_sum") / Math.Max(Added("_count"), 1), 2);
    }
}
