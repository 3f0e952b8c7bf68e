using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>What another node asks of this one about a guest that is registered in their domain.</summary>
interface IGuestPeer
{
    Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request);

    /// <summary>Makes the node read a record that has just changed, instead of at its next scan.</summary>
    Task<DefinitionReply> RereadAsync(string guest);

    /// <summary>G7: gives up the saved memory of a registered guest on any host, or of another guest on this one.</summary>
    Task<DiscardMemoryReply> DiscardMemoryAsync(string guest);
}

/// <summary>The requests that change what a registered guest should be doing.</summary>
interface IGuestCommands : IGuestPeer
{
    Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request);

    Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request);

    Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request);

    /// <summary>Whether the guest seems to be registered. No other domain is asked, so one that hangs causes no delay.</summary>
    Task<bool> IsKnownAsync(string guest);

    /// <summary>False in a pool that does not use libvirt, whose changes then wait for no other host.</summary>
    Task<bool> MayHaveSavedGuestsAsync();

    /// <param name="guest">A guest whose needs are compared with this host.</param>
    Task<HostLoadReply> LoadAsync(string? guest);

    /// <param name="guest">The name of a registered guest; null for all guests of this host that write to this domain.</param>
    Task<IReadOnlyList<GuestRunReply>> RunsAsync(string? guest);
}

/// <summary>H9: only the steps have XML or firmware state, so an operator may start and stop a guest.</summary>
static class GuestControlRoutes
{
    const string Guest = DefinitionRoutes.Guest;

    public static void Map(WebApplication app, INodeService node, IWholeGuests? service)
    {
        IGuestCommands Control() => node.GuestControl ?? throw DefinitionRoutes.NoGuests;
        IWholeGuests Guests() => service ?? throw DefinitionRoutes.NoGuests;
        async Task<DefinitionReply> StartHereAsync(Caller caller, string guest, StartGuestRequest asked)
        {
            await (service is null || asked.OnlyIfWanted ? Task.CompletedTask : service.FetchEditsAsync(caller, guest));
            return await Control().StartAsync(guest, asked with { NeedsAdmission = caller.Role < Role.Admin });
        }

        async Task<DefinitionReply> SetAsync(Caller caller, string guest, GuestSettingsRequest asked)
        {
            if (service is null || !asked.ChangesDefinition)
            {
                return await Control().SetAsync(guest, asked);
            }
            await service.FetchEditsAsync(caller, guest);
            var reply = await Control().SetAsync(guest, asked);
            var warnings = await Task.WhenAll(service.PushRevisionAsync(caller, $"{reply.Uuid}"), service.CheckMemoryAsync(caller, reply));
            return reply with { Warnings = [.. (reply.Warnings ?? []).Union(warnings.SelectMany(some => some))] };
        }

        app.MapGet(Guest, Role.Viewer, (string guest, HttpRequest http) => Guests().GetAsync(DiskRoutes.Who(http), guest));
        app.MapGet($"{Guest}/snapshots", Role.Viewer, (string guest, HttpRequest http) =>
            Guests().SnapshotsAsync(DiskRoutes.Who(http), guest));
        app.MapGet("/v1/load", Role.Viewer, (string? guest) => Control().LoadAsync(guest));
        app.MapGet("/v1/guest-runs", Role.Viewer, (bool? all, string? guest, HttpRequest http) =>
            all == true ? Guests().RunsAsync(DiskRoutes.Who(http)) : Control().RunsAsync(guest));
        app.MapGet("/v1/running-guests", Role.Admin, () => (node.RunningGuests ?? throw DefinitionRoutes.NoGuests).List());
        app.MapPost($"{Guest}/start", Role.Operator, "guest start '{guest}'", (string guest, StartGuestRequest? body, HttpRequest http) =>
        {
            var asked = Access.Require(http.HttpContext, body is { Force: true } ? Role.Admin : Role.Operator, body ?? new());
            var caller = DiskRoutes.Who(http);
            return asked.Anywhere == true ? Guests().StartAnywhereAsync(caller, guest, asked with { Anywhere = null })
                : ApiServer.Audited(node, http, StartHereAsync(caller, guest, asked));
        });
        app.MapPost($"{Guest}/steps", Role.Admin, "guest {action} '{guest}'", (string guest, RecordStep step, HttpRequest http) =>
        {
            if (!step.IsAudited)
            {
                Audit.Suppress(http.HttpContext);
            }
            return (node.Definitions ?? throw DefinitionRoutes.NoGuests).StepAsync(guest, step);
        });
        app.MapPost($"{Guest}/stop", Role.Operator, "guest stop '{guest}'", (string guest, StopGuestRequest? request, HttpRequest http) =>
            ApiServer.Audited(node, http, Control().StopAsync(guest, request ?? new())));
        app.MapDelete($"{Guest}/memory", Role.Operator, "guest discard-memory '{guest}'", (string guest, HttpRequest http) =>
            ApiServer.Audited(node, http, Control().DiscardMemoryAsync(guest)));
        app.MapPost($"{Guest}/settings", Role.Admin, "guest set '{guest}'", (string guest, GuestSettingsRequest asked, HttpRequest http) =>
            ApiServer.Audited(node, http, SetAsync(DiskRoutes.Who(http), guest, asked)));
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
