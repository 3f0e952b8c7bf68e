using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>A host as the target of restarts and migrations.</summary>
interface IRestartTarget
{
    Task<RestartRoomReply> RestartRoomAsync();

    Task<FitReply> FitAsync(FitRequest request);

    /// <param name="guest">The UUID of a guest that is registered in the node's own domain.</param>
    Task<RestartReply> RestartAsync(string guest, RestartRequest request);
}

/// <summary>The requests with which the SPM restarts the guests of a failed host.</summary>
static class RestartRoutes
{
    public static void Map(WebApplication app, INodeService node)
    {
        IRestartTarget Target() => node.RestartTarget ?? throw Refusal.Unsupported("a local domain has no registered guests.");

        app.MapGet("/v1/restart-room", Role.Member, () => Target().RestartRoomAsync());
        app.MapPost("/v1/fit", Role.Member, "check the needs of guests", (FitRequest request, HttpRequest http) =>
        {
            Audit.Suppress(http.HttpContext);
            return Target().FitAsync(request);
        });
        app.MapPost("/v1/withdrawal", Role.Member, "withdrawal from the domain",
            (WithdrawRequest request) => node.Hosts.WithdrawAsync(request));
        app.MapPost("/v1/definitions/{guest}/restart", Role.Member, "guest restart '{guest}'",
            async (string guest, RestartRequest request, HttpRequest http) =>
            {
                var reply = await Target().RestartAsync(guest, request);
                if (reply.Outcome is not (RestartOutcome.Started or RestartOutcome.Failed))
                {
                    // The SPM repeats its request every few seconds while the guest waits.
                    Audit.Suppress(http.HttpContext);
                }
                return reply;
            });
    }
}
