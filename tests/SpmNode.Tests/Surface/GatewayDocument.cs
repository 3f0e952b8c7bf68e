using System.Text.Json.Nodes;
using OvirtSpm.SpmNode.Gateway;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>Adds the gateway's routes to the OpenAPI document. Each is derived from the node's route whose replies it merges.</summary>
static class GatewayDocument
{
    public static readonly string[] Paths = ["/v1/domains", "/metrics/pool", .. GatewayRoutes.Merged.Select(list => $"/v1/pool/{list}")];

    public static void AddTo(JsonNode document)
    {
        document["servers"]!.AsArray().Add(JsonNode.Parse("""
            { "url": "/v1/domains/{domain}", "description": "A gateway's domain", "variables": { "domain": { "default": "main" } } }
            """));
        Add("/metrics/pool", "/metrics", "getPoolMetrics", "Metrics of all domains, with the label `domain`");
        Add("/v1/domains", "/v1/hosts", "getDomains", "The host's domains")!["schema"] = ListOf(new() { ["home"] = Of("boolean") });
        foreach (var list in GatewayRoutes.Merged)
        {
            var content = Add($"/v1/pool/{list}", $"/v1/{list}", $"getPool{char.ToUpperInvariant(list[0])}{list[1..]}",
                $"Each domain's reply to `/v1/{list}`, or its error")!;
            content["schema"] = ListOf(new() { ["reply"] = content["schema"]!.DeepClone(), ["error"] = Of("string") });
        }

        JsonNode? Add(string path, string like, string name, string summary)
        {
            var operation = document["paths"]![like]!["get"]!.DeepClone();
            (operation["tags"], operation["operationId"], operation["summary"]) = (new JsonArray("gateway"), name, summary);
            operation["description"] = $"{summary}.\n\nAnswered by: the gateway of a host with several domains.";
            operation["servers"] = new JsonArray(new JsonObject { ["url"] = "/" });
            document["paths"]![path] = new JsonObject { ["get"] = operation };
            return operation["responses"]!["200"]!["content"]!["application/json"];
        }
    }

    static JsonObject Of(string type) => new() { ["type"] = type };

    static JsonObject ListOf(JsonObject fields)
    {
        fields.Insert(0, "name", Of("string"));
        var item = new JsonObject { ["type"] = "object", ["required"] = new JsonArray("name"), ["properties"] = fields };
        return new() { ["type"] = "array", ["items"] = item };
    }
}
