using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Gateway;

/// <summary>The gateway's own routes, and the relay for all others. The node checks the caller's role for a relayed request.</summary>
static class GatewayRoutes
{
    /// <summary>The routes that <c>/v1/pool</c> queries in every domain.</summary>
    public static readonly string[] Merged = ["status", "health", "domain", "disks", "volumes", "hosts", "guests", "events"];

    public static void Map(WebApplication app, NodeLinks nodes, HomeAccess access)
    {
        Task<Answer<HostDomain, string>[]> AskAllAsync(HttpContext http, string target) => DomainQuery.AskAsync(
            nodes.Domains.All, (domain, stop) => nodes.GetAsync(domain, target, NodeLinks.CallerOf(http), stop),
            target.StartsWith("/v1/health", StringComparison.Ordinal) ? DomainQuery.HealthTimeout : null,
            async (domain, stop) => ProbedWait.RequireProgress(JsonSerializer.Deserialize<HeldLeasesReply>(
                await nodes.GetAsync(domain, "/v1/leases/held", NodeLinks.CallerOf(http), stop), WireJson.Options)));

        PageRoutes.MapFilesAndSession(app);
        ApiDocument.Map(app);
        app.MapGet("/v1/authority", Role.None, () => access.Authority);
        app.MapGet("/v1/domains", Role.Viewer, () => nodes.Domains.All.Select((domain, index) => new DomainEntry(domain.Name, index == 0)));
        foreach (var list in Merged)
        {
            app.MapGet($"/v1/pool/{list}", Role.Viewer, async (HttpRequest http) => Results.Json(
                (await AskAllAsync(http.HttpContext, $"/v1/{list}{http.QueryString}")).Select(answer => new
                {
                    answer.Domain.Name, Reply = answer.Value is null ? null : JsonNode.Parse(answer.Value), Error = answer.Failure?.Message,
                }),
                WireJson.Options));
        }
        app.MapGet("/metrics/pool", Role.Metrics, async (HttpRequest http) => Results.Text(
            PoolMetrics.Merge((await AskAllAsync(http.HttpContext, "/metrics")).Select(answer => (answer.Domain.Name, answer.Value))),
            "text/plain; version=0.0.4; charset=utf-8"));
        foreach (var domain in (string[])["", DomainPath.Prefix + "{domain}"])
        {
            app.MapGet($"{domain}/healthz", Role.None, nodes.RelayAsync);
            app.MapGet($"{domain}/metrics", Role.Metrics, nodes.RelayAsync);
        }
        app.MapMethods("/v1/{**route}", ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"], Role.Viewer,
            "relay {route}", nodes.RelayAsync);
    }
}
