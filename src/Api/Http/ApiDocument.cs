using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Serves the OpenAPI document, <c>GET /openapi.json</c>.</summary>
/// <remarks>
/// A test generates <c>openapi.json</c> from the routes, and fails if it is outdated. Generating it on demand would take 0.6 s and retain
/// 65 MB (measured; an idle node uses 48 MB), on a route that needs no authentication.
/// </remarks>
static class ApiDocument
{
    public static void Map(WebApplication app) =>
        app.MapGet("/openapi.json", Role.None, () =>
            Results.Stream(typeof(ApiDocument).Assembly.GetManifestResourceStream("openapi.json")!, "application/json"));
}
