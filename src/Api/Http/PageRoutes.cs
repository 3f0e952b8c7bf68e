using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Http;

/// <summary>The page at <c>/</c>, what it shows, and who has it open.</summary>
static class PageRoutes
{
    public static void Map(WebApplication app, INodeService node, ApiDoors doors)
    {
        var readings = new LiveReadings(new NodeSight(node, doors.Others), TimeProvider.System);
        _ = readings.Space.RecordAsync(app.Lifetime.ApplicationStopping);
        // Of no use to programs: they have the rest of the API.
        var page = app.MapGroup("").ExcludeFromDescription();
        page.MapGet("/", Role.None, (HttpContext http) => PageFiles.SendAsync(http, PageFiles.Start));
        page.MapGet("/page/{file}", Role.None, (HttpContext http, string file) => PageFiles.SendAsync(http, file));
        page.MapGet("/v1/live", Role.Viewer, (HttpContext http) =>
            LiveStream.SendAsync(http, readings, Introduce(http), () => MayLookAsync(http, doors.People)));
        // The token comes as in every request, and was checked when this is reached.
        page.MapPost("/v1/session", Role.Viewer, (HttpContext http) =>
        {
            if (Access.TokenOf(http.Request) is { } token)
            {
                PageCookie.Keep(http, token);
            }
            return Results.NoContent();
        });
        page.MapDelete("/v1/session", Role.None, (HttpContext http) =>
        {
            PageCookie.Forget(http);
            return Results.NoContent();
        });
    }

    static string Introduce(HttpContext http)
    {
        var caller = Access.CallerOf(http);
        return JsonSerializer.Serialize(
            new object[] { new object[] { "you", "", new { Who = caller?.Who, Role = caller?.Role.ToString().ToLowerInvariant(), Token = PageCookie.TokenOf(http.Request) is not null } } }, WireJson.Options);
    }

    static async ValueTask<bool> MayLookAsync(HttpContext http, IRemoteAuth? auth) =>
        auth is null || Access.TokenOf(http.Request) is not { } shown
        || AccessToken.Parse(shown) is { } token && await auth.FindAsync(token) is { Role: >= Role.Viewer };
}
