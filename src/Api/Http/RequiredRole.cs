using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.Api.Http;

/// <summary>Endpoint metadata: the least role that may use a route. <see cref="Access"/> refuses a route that has none.</summary>
sealed record RequiredRole(Role Least);

/// <summary>Maps a route together with its <see cref="RequiredRole"/>.</summary>
static class RoleMapping
{
    public static void MapGet(this IEndpointRouteBuilder routes, string path, Role least, Delegate handler) =>
        routes.MapMethods(path, ["GET"], least, handler);

    public static void MapPost(this IEndpointRouteBuilder routes, string path, Role least, Delegate handler) =>
        routes.MapMethods(path, ["POST"], least, handler);

    public static void MapDelete(this IEndpointRouteBuilder routes, string path, Role least, Delegate handler) =>
        routes.MapMethods(path, ["DELETE"], least, handler);

    public static void MapMethods(this IEndpointRouteBuilder routes, string path, string[] methods, Role least, Delegate handler) =>
        routes.MapMethods(path, methods, handler).WithMetadata(new RequiredRole(least));
}
