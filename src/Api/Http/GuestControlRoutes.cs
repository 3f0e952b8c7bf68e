using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>What another node asks of this one about a guest that is registered in their domain.</summary>
interface IGuestPeer
{
    Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request);

    /// <summary>Makes the node read a record that has just changed, instead of at its next scan.</summary>
    Task<DefinitionReply> RereadAsync(string guest);
}

/// <summary>The requests that change what a registered guest should be doing.</summary>
interface IGuestCommands : IGuestPeer
{
    Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request);

    Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request);

    Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request);
}

/// <summary>H9: none of these requests or replies has XML or firmware state, so an operator may stop a guest.</summary>
static class GuestControlRoutes
{
    const string Guest = DefinitionRoutes.Guest;

    public static void Map(WebApplication app, INodeService node)
    {
        IGuestCommands Control() => node.GuestControl ?? throw DefinitionRoutes.NoGuests;

        app.MapPost($"{Guest}/start", Role.Admin, "guest start '{guest}'", (string guest, StartGuestRequest? request, HttpRequest http) =>
            ApiServer.Audited(node, http, Control().StartAsync(guest, request ?? new())));
        app.MapPost($"{Guest}/stop", Role.Operator, "guest stop '{guest}'", (string guest, StopGuestRequest? request, HttpRequest http) =>
            ApiServer.Audited(node, http, Control().StopAsync(guest, request ?? new())));
        app.MapPost($"{Guest}/settings", Role.Admin, "guest set '{guest}'", (string guest, GuestSettingsRequest asked, HttpRequest http) =>
            ApiServer.Audited(node, http, Control().SetAsync(guest, asked)));
        app.MapPost($"{Guest}/power-off", Role.Member, "power off '{guest}'", (string guest, PowerOffRequest asked, HttpRequest http) =>
        {
            if (asked.OnlyChecks)
            {
                Audit.Suppress(http.HttpContext);
            }
            return Control().PowerOffAsync(guest, asked);
        });
        app.MapGet($"{Guest}/record", Role.Member, (string guest) => Control().RereadAsync(guest));
    }
}
