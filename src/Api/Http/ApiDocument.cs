using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary><c>GET /openapi.json</c>: the routes for programs that make clients of them.</summary>
/// <remarks>
/// <c>openapi.json</c> beside this file is made from the routes by a test, which fails when they differ. A node that made it when asked would keep 65 MB for it
/// and need 0.6 s (measured; an idle node has 48 MB), and everybody may ask.
/// </remarks>
static class ApiDocument
{
    public static void Map(WebApplication app) =>
        app.MapGet("/openapi.json", Role.None, () =>
            Results.Stream(typeof(ApiDocument).Assembly.GetManifestResourceStream("openapi.json")!, "application/json"));
}
