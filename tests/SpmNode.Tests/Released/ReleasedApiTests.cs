using System.Text.Json.Nodes;
using OvirtSpm.SpmNode.Tests.Metrics;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Released;

/// Programs and dashboards that were written for a release go on working.
public sealed class ReleasedApiTests
{
    [Fact]
    public async Task Every_route_of_a_release_is_there()
    {
        var now = (await ServedRoute.AllAsync()).Select(route => $"{route}").ToHashSet();
        now.UnionWith(GatewayDocument.Paths.Select(path => $"GET {path}"));
        ReleasedLines.AssertKept("The routes", ReleasedLines.Of("routes.txt").Where(route => !now.Contains(ServedRoute.Unnamed(route))));
    }

    [Fact]
    public async Task Every_metric_of_a_release_is_there_with_its_type_and_its_labels()
    {
        var now = (await NodePage.LinesAsync()).Select(line => line.Split(' ')).ToDictionary(words => words[0]);
        ReleasedLines.AssertKept("The metrics", ReleasedLines.Of("metrics.txt").Where(line => line.Split(' ') is var words
            && !(now.TryGetValue(words[0], out var same) && same[1] == words[1] && !words.Skip(2).Except(same.Skip(2)).Any())));
    }

    [Theory]
    [InlineData("099f00d")]
    [InlineData("76d3736")]
    [InlineData("e392aff2")]
    [InlineData("1255699d")]
    [InlineData("d099d389")]
    public void Every_JSON_field_of_a_release_is_there_with_its_type(string release)
    {
        var document = JsonNode.Parse(File.ReadAllText(Path.Combine(Clone.Root, "src", "Api", "openapi.json")))!;
        bool IsKept(string schema, string name, string type) =>
            document["components"]!["schemas"]![schema]?["properties"]?[name] is { } field
            && (type == "-" || $"{field["$ref"]}".EndsWith($"/{type}", StringComparison.Ordinal)
                || field["type"]?.ToJsonString().Contains($"\"{type}\"", StringComparison.Ordinal) == true);
        ReleasedLines.AssertKept("The JSON fields", ReleasedLines.Of($"{release}/fields.txt")
            .Where(line => line.Split(' ') is not [var schema, var name, var type] || !IsKept(schema, name, type)));
    }

    /// A query for a quantile adds the buckets of old and new nodes up.
    [Fact]
    public async Task Every_histogram_has_the_buckets_of_the_release()
    {
        var samples = ExpositionReader.Read(await NodePage.ReadAsync()).Samples;
        ReleasedLines.AssertKept("The buckets", ReleasedLines.Of("buckets.txt").Where(line => line.Split(' ') is var words
            && !samples.Where(sample => sample.Name == $"{words[0]}_bucket").Select(sample => sample.Labels["le"]).SequenceEqual(words.Skip(1))));
    }
}
