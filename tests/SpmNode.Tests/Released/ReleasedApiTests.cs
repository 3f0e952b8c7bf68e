using System.Text.Json.Nodes;
using OvirtSpm.SpmNode.Tests.Metrics;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Released;

/// Programs and dashboards that were written for the last release go on working.
public sealed class ReleasedApiTests
{
    static readonly JsonNode Document = JsonNode.Parse(File.ReadAllText(ReleasedLines.PathOf("openapi.json")))!;

    [Fact]
    public async Task Every_route_of_a_release_is_there()
    {
        var now = (await ServedRoute.AllAsync()).Select(route => $"{route}").ToHashSet();
        now.UnionWith(GatewayDocument.Paths.Select(path => $"GET {path}"));
        var released = Document["paths"]!.AsObject()
            .SelectMany(path => path.Value!.AsObject().Select(method => $"{method.Key.ToUpperInvariant()} {path.Key}"));
        ReleasedLines.AssertKept(
            "The routes", ReleasedLines.StillOffered(released).Where(route => !now.Contains(ServedRoute.Unnamed(route))));
    }

    [Fact]
    public async Task Every_metric_of_a_release_is_there_with_its_type_and_its_labels()
    {
        var now = (await NodePage.LinesAsync()).Select(line => line.Split(' ')).ToDictionary(words => words[0]);
        ReleasedLines.AssertKept("The metrics", ReleasedLines.Of("metrics.txt").Where(line => line.Split(' ') is var words
            && !(now.TryGetValue(words[0], out var same) && same[1] == words[1] && !words.Skip(2).Except(same.Skip(2)).Any())));
    }

    [Fact]
    public void Every_JSON_field_of_a_release_is_there_with_its_type()
    {
        var now = FieldsOf(JsonNode.Parse(File.ReadAllText(Clone.At("src/Api/openapi.json")))!);
        ReleasedLines.AssertKept("The JSON fields", ReleasedLines.StillOffered(FieldsOf(Document)).Except(now));
    }

    /// A query for a quantile adds the buckets of old and new nodes up.
    [Fact]
    public async Task Every_histogram_has_the_buckets_of_the_release()
    {
        var samples = ExpositionReader.Read(await NodePage.ReadAsync()).Samples;
        ReleasedLines.AssertKept("The buckets", ReleasedLines.Of("buckets.txt").Where(line => line.Split(' ') is var words
            && !samples.Where(sample => sample.Name == $"{words[0]}_bucket").Select(sample => sample.Labels["le"]).SequenceEqual(words.Skip(1))));
    }

    /// <returns>A line for each field, with its schema, name and type, or else one for each of its values.</returns>
    /// <remarks>The fields of a schema's variants count as its own.</remarks>
    static IEnumerable<string> FieldsOf(JsonNode document)
    {
        var schemas = document["components"]!["schemas"]!.AsObject();
        foreach (var (schema, definition) in schemas)
        {
            var variants = (definition!["anyOf"]?.AsArray() ?? []).Select(variant => schemas[TypeOf(variant as JsonObject)]);
            foreach (var (name, field) in variants.Append(definition).SelectMany(one => one?["properties"]?.AsObject() ?? []))
            {
                var type = TypeOf(field as JsonObject);
                var values = (schemas[type] ?? field as JsonObject)?["enum"]?.AsArray().OfType<JsonNode>().Select(value => $"= {value}");
                foreach (var line in values ?? [type])
                {
                    yield return $"{schema} {name} {line}";
                }
            }
        }
    }

    /// <summary>Whether a field may be null does not count.</summary>
    static string TypeOf(JsonObject? field)
    {
        if (field?["type"] is JsonArray types)
        {
            return string.Join('|', types.Select(type => $"{type}").Where(type => type != "null"));
        }
        if (field?["oneOf"] is JsonArray choices)
        {
            return string.Join('|', choices.Select(choice => TypeOf(choice as JsonObject)).Where(type => type != "null"));
        }
        return $"{field?["type"] ?? field?["$ref"]}".Split('/')[^1];
    }
}
