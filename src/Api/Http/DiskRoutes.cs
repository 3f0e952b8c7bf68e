using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using static System.Net.Http.HttpMethod;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/disks</c>, <c>/v1/drains</c> and <c>/v1/disk-tasks</c>. Every node serves them without a redirect.</summary>
static class DiskRoutes
{
    const string Disk = "/disks/{disk}", Guest = "/definitions/{guest}";

    static readonly PoolRoute[] changes =
    [
        new(Post, "/disks", Role.Operator, "disk create '{name}'", (CreateDiskRequest request) => request),
        new(Post, $"{Disk}/clones", Role.Operator, "disk clone '{disk}' to '{name}'",
            (string disk, CloneDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/resize", Role.Operator, "disk resize '{disk}' to {sizeBytes} bytes",
            (string disk, ResizeDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/snapshots", Role.Operator, "snapshot create '{disk}' '{name}'",
            (string disk, SnapshotDiskRequest request) => request with { Disk = disk }),
        new(Delete, Disk + "/snapshots/{snapshot}", Role.Operator, "snapshot delete '{disk}' '{snapshot}'",
            (string disk, string snapshot, bool? pull, long? bytesPerSecond, bool? dropInternalSnapshots, string? request) =>
                new DeleteSnapshotRequest(snapshot, pull ?? false, bytesPerSecond ?? 0, dropInternalSnapshots)
                {
                    Disk = disk, Request = request,
                }),
        new(Post, $"{Disk}/revert", Role.Operator, "snapshot revert '{disk}' '{snapshot}'",
            (string disk, RevertDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/compact", Role.Operator, "disk compact '{disk}'",
            (string disk, CompactDiskRequest? request) => (request ?? new()) with { Disk = disk }),
        // A move needs an admin, because the caller may have no role in the other domain.
        new(Post, $"{Disk}/move", Role.Admin, "disk move '{disk}' to '{to}'",
            (string disk, MoveDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/protection", Role.Operator, "disk protect '{disk}'",
            (string disk, string? request) => new ProtectDiskRequest(On: true) { Disk = disk, Request = request }),
        new(Delete, $"{Disk}/protection", Role.Operator, "disk unprotect '{disk}'",
            (string disk, string? request) => new ProtectDiskRequest(On: false) { Disk = disk, Request = request }),
        new(Delete, Disk, Role.Operator, "disk delete '{disk}'", (string disk, bool? wipe, bool? discard, string? request) =>
            new DeleteDiskRequest(wipe ?? false, discard ?? false) { Disk = disk, Request = request }),
        new(Post, "/drains/domain", Role.Admin, "domain drain to '{to}'", (DrainDomainRequest request) => request),
        new(Post, "/drains/device", Role.Admin, "domain drain-device '{device}'", (DrainLunRequest request) => request),
        OfHost(new(Post, "/hosts/{host}/evacuation", Role.Admin, "host evacuate '{host}'",
            (string host, EvacuateHostRequest? request) => (request ?? new()) with { Disk = host })),
        OfHost(new(Post, "/hosts/{host}/return", Role.Admin, "host maintenance '{host}' off --bring-back",
            (string host, ReturnGuestsRequest? request) => (request ?? new()) with { Disk = host })),
        OfGuest(new(Post, $"{Guest}/clones", Role.Admin, "guest clone '{guest}' to '{name}'",
            (string guest, CloneGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/deletion", Role.Admin, "guest delete '{guest}'",
            (string guest, DeleteGuestRequest? request) => (request ?? new()) with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/snapshots", Role.Operator, "snapshot create of guest '{guest}' '{name}'",
            (string guest, SnapshotGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/snapshot-deletion", Role.Operator, "snapshot delete of guest '{guest}' '{snapshot}'",
            (string guest, DeleteGuestSnapshotRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/restore", Role.Admin, "guest restore '{guest}' in place",
            (string guest, HoldGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/migration", Role.Admin, "guest migrate '{guest}'",
            (string guest, MigrateGuestRequest? request) => (request ?? new()) with { Disk = guest })),
        // H9: a revert brings back old XML.
        OfGuest(new(Post, $"{Guest}/revert", Role.Admin, "snapshot revert of guest '{guest}' '{snapshot}'",
            (string guest, RevertGuestRequest request) => request with { Disk = guest })),
    ];

    public static Caller Who(HttpRequest http) => Access.CallerOf(http.HttpContext) is { IsAnonymous: false } known
        ? known with { From = Operators.AddressOf(http.HttpContext) } : Caller.Anonymous;

    public static void Map(WebApplication app, INodeService node, IDiskService? service)
    {
        IDiskService Disks() => service ?? throw Refusal.Unsupported("this server has no disk service.");

        app.MapGet("/v1/disks", Role.Viewer, (HttpRequest http) => Disks().ListAsync(Who(http)));
        app.MapGet($"/v1{Disk}", Role.Viewer, (string disk, HttpRequest http) => Disks().GetAsync(Who(http), disk));
        app.MapGet($"/v1{Disk}/definitions", Role.Viewer, (string disk) => Disks().DefinitionsAsync(disk));
        app.MapGet("/v1/disk-tasks", Role.Viewer, () => Disks().Tasks);
        app.MapGet("/v1/disk-tasks/{task}", Role.Viewer, (string task, double? wait, HttpRequest http) =>
            Disks().TaskAsync(Who(http), task, TaskRoutes.Wait(wait)));
        app.MapDelete("/v1/disk-tasks/{task}", Role.Operator, "task cancel {task}",
            async (string task, HttpRequest http) =>
            // The node that runs a task records its cancellation.
            await Disks().CancelAsync(Who(http), task) is var reply && TaskId.Parse(task).Host == node.Status().HostId
                ? TaskRoutes.Cancelled(node, http, reply) : reply);
        var stopping = app.Lifetime.ApplicationStopping;
        foreach (var route in changes)
        {
            app.MapMethods($"/v1{route.Path}", [route.Method.Method], route.Least, route.What, route.Bind, async (http, request) =>
            {
                using var end = CancellationTokenSource.CreateLinkedTokenSource(http.HttpContext.RequestAborted, stopping);
                var asked = (DiskRequest)request! with
                {
                    IsDomainImplied = http.Headers.ContainsKey(DomainPath.ImpliedHeader), Abandoned = end.Token,
                };
                var task = await Disks().RunAsync(Who(http), asked, waits: !TaskRoutes.IsAsync(http) || asked is HoldGuestRequest);
                // The steps on a guest's record are not events of their own. The node that runs the task records it.
                if (asked is GuestRequest or HostGuestsRequest
                    && (TaskId.Parse(task.Task).Host ?? node.Status().HostId) == node.Status().HostId)
                {
                    await ApiServer.Audited(node, http, Task.FromResult(task));
                }
                return task.HasEnded ? Results.Ok(task) : Results.Accepted($"/v1/disk-tasks/{task.Task}", task);
            });
        }
    }

    public static (HttpMethod Method, string Path, DiskRequest? Body) CallOf(DiskRequest request) =>
        changes.First(route => route.Request == request.GetType() && (request is not ProtectDiskRequest(false) || route.Method == Delete))
            .CallOf(request);

    static PoolRoute OfHost(PoolRoute route) => route.Sending<HostGuestsRequest>(request => new { Host = request.Disk });

    static PoolRoute OfGuest(PoolRoute route) => route.Sending<GuestRequest>(request => new { Guest = request.Disk });
}
