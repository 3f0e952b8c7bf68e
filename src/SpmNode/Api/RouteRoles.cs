using System.Collections.Frozen;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.SpmNode.Api;

/// <summary>The least role for each route. One that is not named here is closed.</summary>
static class RouteRoles
{
    static readonly FrozenDictionary<(string Method, string Path), Role> roles = Named(
        (Role.None, ["GET /healthz", "GET /openapi.json", "GET /v1/authority", "GET /", "GET /page/{file}", "DELETE /v1/session"]),
        (Role.Metrics, ["GET /metrics"]),
        (Role.Viewer,
        [
            "GET /v1/status", "GET /v1/hosts", "GET /v1/volumes", "GET /v1/volumes/{volume}", "GET /v1/volumes/{volume}/check", "GET /v1/volumes/{volume}/measure", "GET /v1/guests", "GET /v1/guard",
            "GET /v1/domain", "GET /v1/leases", "GET /v1/leases/held", "GET /v1/tasks", "GET /v1/tasks/{task}", "GET /v1/events",
            "GET /v1/live", "POST /v1/session", "GET /v1/volumes/{volume}/snapshots", "GET /v1/guest-tasks", "GET /v1/guest-tasks/{task}",
        ]),
        (Role.Mover,
        [
            "POST /v1/departures", "GET /v1/transfers/{transfer}", "GET /v1/transfers/{transfer}/volumes/{volume}/content", "POST /v1/transfers/{transfer}/finish",
            "DELETE /v1/tasks/{task}",
        ]),
        (Role.Operator,
        [
            "POST /v1/volumes", "POST /v1/volumes/{volume}/extend", "POST /v1/volumes/{volume}/changes", "DELETE /v1/volumes/{volume}",
            "POST /v1/volumes/{volume}/activate", "POST /v1/volumes/{volume}/deactivate", "POST /v1/guests", "DELETE /v1/guests/{name}",
            "POST /v1/uploads", "POST /v1/volumes/{volume}/downloads", "DELETE /v1/transfers/{transfer}", "GET /v1/transfers/{transfer}/extents",
            "GET /v1/transfers/{transfer}/content", "HEAD /v1/transfers/{transfer}/content", "PUT /v1/transfers/{transfer}/content", "PATCH /v1/transfers/{transfer}/content",
            "POST /v1/guest-tasks", "DELETE /v1/guest-tasks/{task}", "POST /v1/guest-tasks/{task}/finish", "POST /v1/volumes/{volume}/migrate-prepare",
            "POST /v1/leases", "POST /v1/templates/{template}/fetch", "DELETE /v1/templates/{template}",
            // Operators let other pools fetch volumes, and end that; whatever else is given or taken back there needs an admin.
            "POST /v1/access", "DELETE /v1/access/{name}",
            // The SPM asks the pool that is named there, with the token that was given along; without one it is more than an operator on its own machine.
            "POST /v1/arrivals",
            // They read much of the LUN, beside the leases.
            "GET /v1/journal", "GET /v1/garbage", "GET /v1/domain/check",
        ]),
        (Role.Member, ["POST /v1/handover", "POST /v1/handover/notice", "POST /v1/events", "GET /v1/authority/key", "POST /v1/live-steps", "POST /v1/peer-steps"]),
        (Role.Admin,
        [
            "POST /v1/hosts/{host}/wishes", "POST /v1/hosts/{host}/confirm-dead", "POST /v1/devices", "POST /v1/space", "POST /v1/guard", "POST /v1/garbage/collect",
            // The node reads what is named there with rights of its own.
            "POST /v1/templates",
            "POST /v1/leases/index", "GET /v1/access", "POST /v1/authority/renew", "POST /v1/rekey",
        ]));

    public static IEnumerable<string> All => roles.Keys.Select(route => $"{route.Method} {route.Path}");

    /// <returns>Null for a route that is closed.</returns>
    public static Role? Of(string method, RouteEndpoint route) => roles.TryGetValue((HttpMethods.GetCanonicalizedValue(method), route.RoutePattern.RawText ?? ""), out var role) ? role : null;

    static FrozenDictionary<(string, string), Role> Named(params (Role Role, string[] Routes)[] table) => table
        .SelectMany(line => line.Routes.Select(route => (Parts: route.Split(' '), line.Role)))
        .ToFrozenDictionary(route => (route.Parts[0], route.Parts[1]), route => route.Role);
}
