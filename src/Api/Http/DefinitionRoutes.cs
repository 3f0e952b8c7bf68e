using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>The registered guests, as one host sees them.</summary>
interface IGuestDefinitions
{
    Task<IReadOnlyList<DefinitionReply>> ListAsync();

    /// <summary>For users. A record that cannot be read does not fail this list, but its guest's state is unknown.</summary>
    Task<IReadOnlyList<DefinitionReply>> ShowAsync() => ListAsync();

    Task<DefinitionStepReply> StepAsync(DefinitionStep step);

    Task<RecordStepReply> StepAsync(string guest, RecordStep step);
}

/// <summary><c>/v1/definitions</c>. H9: each route here but the list requires an admin.</summary>
static class DefinitionRoutes
{
    public const string Guest = "/v1/definitions/{guest}";

    public static Refusal NoGuests => Refusal.Unsupported(
        "guests are registered in a domain on a LUN or in a directory. Choose one with --domain.");

    public static void Map(WebApplication app, INodeService node, IWholeGuests? wholeGuests)
    {
        IGuestDefinitions Definitions() => node.Definitions ?? throw NoGuests;
        async Task<DefinitionStepReply> RunAsync(DefinitionStep step, HttpRequest http)
        {
            var (definitions, caller) = (Definitions(), DiskRoutes.Who(http));
            await (step switch
            {
                _ when wholeGuests is null => Task.CompletedTask,
                DefinitionStep.Unregister unregister => wholeGuests.PrepareUnregisterAsync(caller, step.Guest, unregister.Force),
                DefinitionStep.Register { Xml: not null, Direct: false } or DefinitionStep.BeginRollback { Direct: false } =>
                    wholeGuests.FetchEditsAsync(caller, step.Guest),
                _ => Task.CompletedTask,
            });
            if (step is not DefinitionStep.Register { Xml: not null, Direct: false } || wholeGuests is null)
            {
                return await definitions.StepAsync(step);
            }
            var guest = (await definitions.StepAsync(step)).Guest!;
            var warnings = await wholeGuests.PushRevisionAsync(caller, $"{guest.Uuid}");
            return new(warnings is [] ? guest : guest with { Warnings = [.. guest.Warnings ?? [], .. warnings] });
        }

        async Task<DefinitionReply> ChangeAsync(DefinitionStep step, HttpRequest http) => (await RunAsync(step, http)).Guest!;

        app.MapMethods(Guest, ["PUT"], Role.Admin, "guest register '{guest}'",
            (string guest, RegisterGuestRequest? request, HttpRequest http) =>
                ApiServer.Audited(node, http, ChangeAsync(new DefinitionStep.Register(guest, request?.Xml, request?.Restart), http)));
        app.MapDelete(Guest, Role.Admin, "guest unregister '{guest}'", (string guest, bool? force, HttpRequest http) =>
            ApiServer.Audited(node, http, ChangeAsync(new DefinitionStep.Unregister(guest) { Force = force == true }, http)));
        // An archive needs a larger BodyLimit than the other requests.
        app.MapMethods("/v1/definition-steps", ["PUT"], Role.Admin, "guest {action} '{guest|names}'",
            (DefinitionStep step, HttpRequest http) => StepAsync(node, RunAsync, step, http));
    }

    static async Task<DefinitionStepReply> StepAsync(
        INodeService node, Func<DefinitionStep, HttpRequest, Task<DefinitionStepReply>> run, DefinitionStep step, HttpRequest http)
    {
        if (step.OnlyReads)
        {
            // These steps only read, although their route is a PUT.
            Audit.Suppress(http.HttpContext);
        }
        var reply = await run(step, http);
        if (step.IsEvent)
        {
            var guest = $"'{reply.Guest?.Name ?? step.Guest}'";
            var what = step switch
            {
                DefinitionStep.Receive => $"move the definition of guest {guest} into this domain",
                DefinitionStep.Drop => $"move the definition of guest {guest} out of this domain",
                DefinitionStep.BeginRollback => $"begin to return guest {guest} to an earlier state",
                DefinitionStep.EndRollback => $"return guest {guest} to an earlier state",
                _ => $"guest {step.GetType().Name.ToLowerInvariant()} {guest}",
            };
            Audit.Describe(http.HttpContext, what);
            Operators.Note(node.History, http, what);
        }
        return reply;
    }
}
