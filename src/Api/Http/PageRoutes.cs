using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Http;

/// <summary>The routes of the web UI: its files, its live data and the login session.</summary>
static class PageRoutes
{
    public static void Map(WebApplication app, INodeService node, ApiServerOptions options)
    {
        var viewers = new LiveViewers(new NodePoolSource(node, options.Others, options.Disks), TimeProvider.System);
        if (options.Loops is { } loops)
        {
            _ = viewers.Space.RecordAsync(loops, app.Lifetime.ApplicationStopping);
        }
        var page = app.MapGroup("").ExcludeFromDescription();
        page.MapGet("/v1/live", Role.Viewer, (HttpContext http) => LiveStream.SendAsync(http, viewers, UserRow(http)));
        page.MapGet("/v1/live/fresh", Role.Operator, async () =>
        {
            await (viewers.Readings?.RefreshAsync() ?? Task.CompletedTask);
            return Results.NoContent();
        });
        page.MapGet("/v1/live/size", Role.Viewer, (string? text, long? from) => TypedSize.Read(text ?? "", from ?? 0));
        MapFilesAndSession(app);
    }

    /// <summary>Maps the routes that do not need a node.</summary>
    public static void MapFilesAndSession(WebApplication app)
    {
        // Only the web UI uses these routes, so omit them from the OpenAPI document.
        var page = app.MapGroup("").ExcludeFromDescription();
        page.MapGet("/", Role.None, (HttpContext http) => PageFiles.SendAsync(http, PageFiles.Start));
        page.MapGet("/page/{file}", Role.None, (HttpContext http, string file) => PageFiles.SendAsync(http, file));
        // The access middleware has already validated the token.
        page.MapPost("/v1/session", Role.Viewer, "log in to the web UI", (HttpContext http) =>
        {
            if (Access.TokenOf(http.Request) is { } token)
            {
                PageCookie.Keep(http, token);
            }
            return Results.NoContent();
        });
        page.MapDelete("/v1/session", Role.None, "log out of the web UI", (HttpContext http) =>
        {
            PageCookie.Forget(http);
            return Results.NoContent();
        });
    }

    static string UserRow(HttpContext http)
    {
        var (caller, gateway) = (Access.CallerOf(http), Access.IsFromGateway(http));
        // A gateway does not forward the cookie.
        var token = gateway ? caller?.HasToken : PageCookie.TokenOf(http.Request) is not null;
        var you = new { caller?.Who, Role = caller?.Role.ToString().ToLowerInvariant(), token, Gateway = gateway ? true : (bool?)null };
        return JsonSerializer.Serialize(new object[] { new object[] { "you", "", you } }, WireJson.Options);
    }
}
