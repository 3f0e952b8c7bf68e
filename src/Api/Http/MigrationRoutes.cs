using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>The destination's side of the migrations between two nodes. Each call names the host id of the source.</summary>
interface IMigrationArrivals
{
    Task<TunnelReply> ExpectAsync(int source, TunnelRequest request);

    /// <summary>Connects to libvirt or to the guest's new QEMU. That is possible once for each.</summary>
    /// <param name="carry">Copies the data in both directions, until one side ends or the token fires.</param>
    Task ServeAsync(int source, Guid id, string stream, Func<Socket, CancellationToken, Task> carry);

    Task<TunnelOutcome> ConcludeAsync(int source, Guid id);
}

/// <summary>G12: <c>/v1/tunnels</c>. A stream has the rights of root, so no token and no local user can open one.</summary>
static class MigrationRoutes
{
    public static void Map(WebApplication app, INodeService node, IMembers? members)
    {
        IMigrationArrivals Arrivals() => node.Arrivals ?? throw DefinitionRoutes.NoGuests;
        async Task<int> SourceOfAsync(HttpContext http) =>
            members is not null && http.Connection.ClientCertificate is { } key && await members.FindAsync(key) is { } host ? host
                : throw new Refusal(RefusalCode.Denied, "only another host of the pool can send a guest here, and only over TLS.");

        app.MapPost("/v1/tunnels", Role.Admin, "receive guest '{name}'", async (TunnelRequest request, HttpContext http) =>
            await Arrivals().ExpectAsync(await SourceOfAsync(http), request));
        app.MapGet("/v1/tunnels/{tunnel}/{stream}", Role.Admin, async (Guid tunnel, string stream, HttpContext http) =>
        {
            var (arrivals, source) = (Arrivals(), await SourceOfAsync(http));
            Tunnel.RequireRequest(http);
            await arrivals.ServeAsync(source, tunnel, stream, async (socket, stop) =>
            {
                await using var local = new NetworkStream(socket);
                await Tunnel.ServeAsync(http, local, stop);
            });
        });
        app.MapDelete("/v1/tunnels/{tunnel}", Role.Member, "close tunnel {tunnel}", async (Guid tunnel, HttpContext http) =>
            await Arrivals().ConcludeAsync(await SourceOfAsync(http), tunnel));
    }
}
