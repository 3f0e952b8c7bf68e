using System.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>The source side of a move between domains. The destination's SPM calls <c>/v1/departures</c> here.</summary>
/// <remarks>A departure is a transfer, and is queried, finished and cancelled like any other.</remarks>
static class MoveRoutes
{
    /// <summary>Reads use direct I/O, so ranges must be aligned to the largest supported sector size.</summary>
    const int SectorBytes = 4096;

    public static void Map(WebApplication app, INodeService node, MemoryPool<byte> memory)
    {
        app.MapPost("/v1/departures", Role.Mover, "volume move '{volume}' to another pool", (DepartureRequest request, HttpRequest http) =>
            ApiServer.AtLeaderAsync(
                node, http, () => ApiServer.Audited(
                    node, http, $"volume {(request.Stays ? "copy" : "move")} '{request.Volume}' to another pool",
                    node.Transfers.BeginDepartureAsync(request, Access.CallerOf(http.HttpContext)?.Mover)),
                reply => reply.Transfer is null ? Results.Ok(reply) : Results.Created($"/v1/transfers/{reply.Transfer}", reply)));
        app.MapGet("/v1/transfers/{transfer}/volumes/{volume}/content", Role.Mover, (string transfer, Guid volume, HttpContext http) =>
            ApiServer.AtLeaderAsync(
                node, http.Request, () => SendAsync(node.Transfers.Departure(transfer), volume, http, memory), _ => Results.Empty));
    }

    /// <summary>On the SPM: confines a mover to its own departure, on every route that is more than a viewer may use.</summary>
    public static void RequireOwn(INodeService node, HttpContext http)
    {
        var task = http.Request.RouteValues["transfer"] ?? http.Request.RouteValues["task"];
        if (Access.CallerOf(http)?.Mover is { } mover && task is string id
            && http.GetEndpoint()?.Metadata.GetMetadata<RequiredRole>()?.Least == Role.Mover)
        {
            node.Transfers.RequireOwn(id, mover);
        }
    }

    static Task<long> SendAsync(Departure departure, Guid volume, HttpContext http, MemoryPool<byte> memory) => TransferRoutes.SendAsync(
        departure.Volume(volume).AllocatedBytes, piece => piece.ForDataAsync((offset, into) => departure.ReadAsync(volume, offset, into)),
        http, memory, unit: SectorBytes);
}
