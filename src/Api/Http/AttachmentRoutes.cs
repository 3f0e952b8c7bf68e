using Microsoft.AspNetCore.Builder;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/attachments</c> and <c>/v1/libvirt</c>: served by the node on the guest's host.</summary>
static class AttachmentRoutes
{
    const string Disk = "/v1/attachments/{disk}";

    public static void Map(WebApplication app, INodeService node)
    {
        app.MapMethods(Disk, ["PUT"], Role.Operator, (string disk, AttachRequest? request) => Of(node).AttachAsync(disk, request ?? new()));
        app.MapGet(Disk, Role.Viewer, (string disk) => Of(node).GetAsync(disk));
        app.MapDelete(Disk, Role.Operator, (string disk) => Of(node).DetachAsync(disk));
        ILibvirtGuests Libvirt() => node.Libvirt ?? throw NotShared;
        app.MapPost("/v1/libvirt/hook", Role.Operator, (LibvirtHookRequest request) => Libvirt().HookAsync(request));
        // These routes require an admin, because they change libvirt's domains and directories as root.
        app.MapPost("/v1/libvirt/disks", Role.Admin, (PlugDiskRequest request) => Libvirt().PlugAsync(request));
        app.MapPost("/v1/libvirt/removals", Role.Admin, (UnplugDiskRequest request) => Libvirt().UnplugAsync(request));
        app.MapPost("/v1/libvirt/imports", Role.Admin, (ImportDisksRequest request) => Libvirt().ImportAsync(request));
        app.MapPost("/v1/libvirt/moves", Role.Admin, (MovedDiskRequest request) => Libvirt().FollowMoveAsync(request));
        app.MapPost("/v1/libvirt/paths", Role.Admin, () => Libvirt().PublishAsync());
    }

    public static IAttachments Of(INodeService node) => node.Attachments ?? throw NotShared;

    static Refusal NotShared => Refusal.Unsupported(
        "attachments are for domains on a LUN or in a directory. On local storage, use 'spm volume activate --print libvirt'.");
}
