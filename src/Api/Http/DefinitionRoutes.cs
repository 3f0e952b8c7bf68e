using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>The registered guests, as one host sees them.</summary>
interface IGuestDefinitions
{
    Task<IReadOnlyList<DefinitionReply>> ListAsync();

    Task<DefinitionReply> StartAsync(string guest);

    Task<DefinitionStepReply> StepAsync(DefinitionStep step);
}

/// <summary><c>/v1/definitions</c>. H9: everything but the list requires an admin.</summary>
static class DefinitionRoutes
{
    const string Guest = "/v1/definitions/{guest}";

    public static void Map(WebApplication app, INodeService node)
    {
        IGuestDefinitions Definitions() => node.Definitions
            ?? throw Refusal.Unsupported("guests are registered in a domain on a LUN or in a directory. Choose one with --domain.");
        async Task<DefinitionReply> ChangeAsync(DefinitionStep step) => (await Definitions().StepAsync(step)).Guest!;

        app.MapGet("/v1/definitions", Role.Viewer, async () => node.Definitions is { } all ? await all.ListAsync() : []);
        app.MapMethods(Guest, ["PUT"], Role.Admin, (string guest, RegisterGuestRequest? request, HttpRequest http) =>
            ApiServer.Audited(node, http, $"guest register '{guest}'", ChangeAsync(new(DefinitionAction.Register, guest, request?.Xml))));
        app.MapDelete(Guest, Role.Admin, (string guest, HttpRequest http) =>
            ApiServer.Audited(node, http, $"guest unregister '{guest}'", ChangeAsync(new(DefinitionAction.Unregister, guest))));
        app.MapPost($"{Guest}/start", Role.Admin, (string guest, HttpRequest http) =>
            ApiServer.Audited(node, http, $"guest start '{guest}'", Definitions().StartAsync(guest)));
        // An archive exceeds the size limit of a POST.
        app.MapMethods("/v1/definition-steps", ["PUT"], Role.Admin, (DefinitionStep step) => Definitions().StepAsync(step));
    }
}
