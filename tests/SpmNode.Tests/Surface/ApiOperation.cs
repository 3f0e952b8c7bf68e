using System.Text.Json.Nodes;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>One route as a stranger reads it in the OpenAPI document.</summary>
/// <param name="Body">Null where none is sent, or bytes.</param>
sealed record ApiOperation(string Method, string Path, string Name, (JsonNode Schema, JsonNode Example)? Body, JsonObject Replies, IReadOnlyList<JsonNode> Parameters)
{
    public static IEnumerable<ApiOperation> All(JsonNode document) => document["paths"]!.AsObject().SelectMany(path => path.Value!.AsObject().Select(operation => new ApiOperation(
        operation.Key.ToUpperInvariant(), path.Key, $"{operation.Value!["operationId"]}", BodyOf(operation.Value, document), operation.Value["responses"]!.AsObject(),
        [.. (operation.Value["parameters"] as JsonArray ?? []).Select(parameter => parameter!)])));

    /// <summary>With the examples of the document.</summary>
    /// <param name="value">Another one for a parameter; null: the example.</param>
    public string Url(Func<string, string?> value)
    {
        var (path, query) = (Path, "?");
        foreach (var parameter in Parameters)
        {
            var name = $"{parameter["name"]}";
            if ((value(name) ?? $"{parameter["example"]}") is { Length: > 0 } shown)
            {
                path = path.Replace($"{{{name}}}", Uri.EscapeDataString(shown), StringComparison.Ordinal);
                query += $"{parameter["in"]}" == "query" ? $"{name}={Uri.EscapeDataString(shown)}&" : "";
            }
        }
        return path + query.TrimEnd('?', '&');
    }

    public override string ToString() => $"{Method} {Path}";

    static (JsonNode, JsonNode)? BodyOf(JsonNode operation, JsonNode document)
    {
        var declared = operation["requestBody"]?["content"]?["application/json"]?["schema"];
        // An optional body is null or the type.
        return (declared?["oneOf"]?.AsArray()[^1] ?? declared) is { } schema
            ? (schema, document["components"]!["schemas"]![$"{schema["$ref"]}".Split('/')[^1]]!["examples"]![0]!) : null;
    }
}
