using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Routes that share the CA key among hosts and renew the CA. The routes for grants are in <see cref="PoolRoutes"/>.</summary>
static class AccessRoutes
{
    public static void Map(WebApplication app, INodeService node, IRemoteAuth? auth)
    {
        app.MapGet("/v1/authority/key", Role.Member, (HttpContext http) =>
            // Only hosts need the key. Root can read the file, and any other admin could only leak it.
            Access.CallerOf(http) is not { Role: Role.Member } ? throw new Refusal(RefusalCode.Denied,
                "the CA key is only sent to hosts of the pool.")
            : auth?.Key is { } key ? Results.Text(key) : throw Refusal.NotFound("this host does not have the pool's CA key."));
        app.MapPost("/v1/authority/renew", Role.Admin, "access ca --renew", (HttpRequest http) => ApiServer.AtLeaderAsync(node, http, () =>
            ApiServer.Audited(node, http, auth?.RenewAsync() ?? throw Refusal.Unavailable("this node accepts only local clients."))));
    }
}
