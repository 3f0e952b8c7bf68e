using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/attachments</c> and <c>/v1/libvirt</c>: served by the node on the guest's host.</summary>
static partial class AttachmentRoutes
{
    const string Disk = "/v1/attachments/{disk}";

    static readonly Task<PlugDiskReply?> NotPassedOn = Task.FromResult<PlugDiskReply?>(null);

    public static void Map(WebApplication app, INodeService node, IWholeGuests? guests, SavedMemoryGuard saved)
    {
        app.MapMethods(Disk, ["PUT"], Role.Operator, "disk attach '{disk}'", async (string disk, AttachRequest? request) =>
        {
            if (request is null or { ReadOnly: false, Incoming: false })
            {
                await saved.CheckAsync(disk);
            }
            return await Of(node).AttachAsync(disk, request ?? new());
        });
        app.MapGet(Disk, Role.Viewer, (string disk) => Of(node).GetAsync(disk));
        app.MapDelete(Disk, Role.Operator, "disk detach '{disk}'", (string disk) => Of(node).DetachAsync(disk));
        ILibvirtGuests Libvirt() => node.Libvirt ?? throw NotShared;
        app.MapPost("/v1/libvirt/hook", Role.Operator, "libvirt hook {operation}", (LibvirtHookRequest request, HttpContext http) =>
        {
            Audit.Describe(http, $"libvirt hook {request.Operation} '{GuestName().Match(request.Xml).Groups[1].Value}'");
            return Libvirt().HookAsync(request);
        });
        // These routes require an admin, because they change libvirt's domains and directories as root.
        app.MapPost("/v1/libvirt/disks", Role.Admin, "guest attach '{domain}' '{disk}'",
            async (PlugDiskRequest request, HttpRequest http) =>
            {
                await ShortPrefixRule.CheckAsync(node, request.Disk, onlyReads: request.ReadOnly || request.Cdrom);
                return await (guests?.PassOnAsync(DiskRoutes.Who(http), request) ?? NotPassedOn)
                    ?? await ApiServer.Audited(node, http, Libvirt().PlugAsync(request));
            });
        app.MapPost("/v1/libvirt/removals", Role.Admin, "guest detach '{domain}' '{disk}'",
            async (UnplugDiskRequest request, HttpRequest http) =>
            {
                await ShortPrefixRule.CheckAsync(node, request.Disk);
                return await (guests?.PassOnAsync(DiskRoutes.Who(http), request) ?? NotPassedOn)
                    ?? await ApiServer.Audited(node, http, Libvirt().UnplugAsync(request));
            });
        app.MapPost("/v1/libvirt/imports", Role.Admin, "guest import '{domain}': {step}",
            async (ImportDisksRequest request, HttpRequest http) =>
            {
                foreach (var volume in request.Volumes.Values)
                {
                    await ShortPrefixRule.CheckAsync(node, volume);
                }
                var importing = Libvirt().ImportAsync(request);
                return await (request.Step == "wait" ? importing : ApiServer.Audited(node, http, importing));
            });
        app.MapPost("/v1/libvirt/moves", Role.Admin, "point libvirt's domains to the moved disk '{disk}'",
            async (MovedDiskRequest request) =>
            {
                await ShortPrefixRule.CheckAsync(node, request.Disk);
                return await Libvirt().FollowMoveAsync(request);
            });
        app.MapPost("/v1/libvirt/paths", Role.Admin, "publish the disks' paths on this host", () => Libvirt().PublishAsync());
    }

    public static IAttachments Of(INodeService node) => node.Attachments ?? throw NotShared;

    static Refusal NotShared => Refusal.Unsupported(
        "attachments are for domains on a LUN or in a directory. On local storage, use 'spm volume activate --print libvirt'.");

    [GeneratedRegex("<name>([^<]{0,255})")]
    private static partial Regex GuestName();
}
