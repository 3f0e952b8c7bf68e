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

    public static void Map(WebApplication app, INodeService node, ApiServerOptions settings)
    {
        app.MapPost("/v1/departures", Role.Mover, "volume move '{volume}' to another pool", (DepartureRequest request, HttpRequest http) =>
            ApiServer.AtLeaderAsync(
                node, http, () => ApiServer.Audited(
                    node, http, $"volume {(request.Stays ? "copy" : "move")} '{request.Volume}' to another pool",
                    node.Transfers.BeginDepartureAsync(request, Access.CallerOf(http.HttpContext)?.Mover)),
                reply => reply.Transfer is null ? Results.Ok(reply) : Results.Created($"/v1/transfers/{reply.Transfer}", reply)));
        app.MapGet("/v1/transfers/{transfer}/volumes/{volume}/content", Role.Mover, (string transfer, Guid volume, HttpContext http) =>
            ApiServer.AtLeaderAsync(
                node, http.Request, () => SendAsync(node.Transfers.Departure(transfer), volume, http, settings.Memory),
                _ => Results.Empty));
        app.MapPost("/v1/transfers/{transfer}/memory", Role.Mover, "share memory for transfer {transfer}",
            (string transfer, ChannelRequest request, HttpRequest http) => ApiServer.AtLeaderAsync(node, http, async () =>
                new MemoryReply(await node.Transfers.Departure(transfer).TryShareAsync(() => settings.OpenMemory(request)))));
        app.MapPost("/v1/transfers/{transfer}/volumes/{volume}/content", Role.Mover, "read volume {volume} of transfer {transfer}",
            (string transfer, Guid volume, string? ranges, int? offset, HttpRequest http) => ApiServer.AtLeaderAsync(
                node, http, () => FillAsync(node.Transfers.Departure(transfer), volume, ranges ?? "", offset ?? 0)));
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

    static async Task<MemoryReply> FillAsync(Departure departure, Guid volume, string ranges, int offset)
    {
        var memory = departure.SharedMemory;
        if (RangeList.Parse(ranges, departure.Volume(volume).AllocatedBytes) is not [{ Zero: false } run]
            || (run.Start | run.Length) % SectorBytes != 0 || offset < 0 || run.Length > memory.Length - offset)
        {
            throw Refusal.Invalid($"'ranges' must be one range of whole {SectorBytes}-byte blocks that fits into the shared memory.");
        }
        var into = memory.Slice(offset, (int)run.Length);
        for (var done = 0; done < into.Length; done += TransferRoutes.PieceBytes)
        {
            await departure.ReadAsync(volume, run.Start + done, into.Slice(done, Math.Min(TransferRoutes.PieceBytes, into.Length - done)));
        }
        return new MemoryReply(IsShared: true);
    }
}
