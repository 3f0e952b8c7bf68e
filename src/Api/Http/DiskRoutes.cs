using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using static System.Net.Http.HttpMethod;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/disks</c>, <c>/v1/drains</c> and <c>/v1/disk-tasks</c>. Every node serves them without a redirect.</summary>
static class DiskRoutes
{
    const string Disk = "/disks/{disk}";

    static readonly PoolRoute[] changes =
    [
        new(Post, "/disks", Role.Operator, (CreateDiskRequest request) => request),
        new(Post, $"{Disk}/clones", Role.Operator, (string disk, CloneDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/resize", Role.Operator, (string disk, ResizeDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/snapshots", Role.Operator, (string disk, SnapshotDiskRequest request) => request with { Disk = disk }),
        new(Delete, Disk + "/snapshots/{snapshot}", Role.Operator,
            (string disk, string snapshot, bool? pull, long? bytesPerSecond, string? request) =>
                new DeleteSnapshotRequest(snapshot, pull ?? false, bytesPerSecond ?? 0) { Disk = disk, Request = request }),
        new(Post, $"{Disk}/revert", Role.Operator, (string disk, RevertDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/compact", Role.Operator, (string disk, CompactDiskRequest? request) => (request ?? new()) with { Disk = disk }),
        // A move needs an admin, because the caller may have no role in the other domain.
        new(Post, $"{Disk}/move", Role.Admin, (string disk, MoveDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/protection", Role.Operator, (string disk) => new ProtectDiskRequest(On: true) { Disk = disk }),
        new(Delete, $"{Disk}/protection", Role.Operator, (string disk) => new ProtectDiskRequest(On: false) { Disk = disk }),
        new(Delete, Disk, Role.Operator, (string disk, bool? wipe, bool? discard, string? request) =>
            new DeleteDiskRequest(wipe ?? false, discard ?? false) { Disk = disk, Request = request }),
        new(Post, "/drains/domain", Role.Admin, (DrainDomainRequest request) => request),
        new(Post, "/drains/device", Role.Admin, (DrainLunRequest request) => request),
    ];

    public static void Map(WebApplication app, IDiskService? service)
    {
        IDiskService Disks() => service ?? throw Refusal.Unsupported("this server has no disk service.");
        static Caller Who(HttpRequest http) => Access.CallerOf(http.HttpContext) is { IsAnonymous: false } known
            ? known with { From = Operators.AddressOf(http.HttpContext) } : Caller.Anonymous;

        app.MapGet("/v1/disks", Role.Viewer, (HttpRequest http) => Disks().ListAsync(Who(http)));
        app.MapGet($"/v1{Disk}", Role.Viewer, (string disk, HttpRequest http) => Disks().GetAsync(Who(http), disk));
        app.MapGet($"/v1{Disk}/definitions", Role.Viewer, (string disk) => Disks().DefinitionsAsync(disk));
        app.MapGet("/v1/disk-tasks", Role.Viewer, () => Disks().Tasks);
        app.MapGet("/v1/disk-tasks/{task}", Role.Viewer, (string task, double? wait, HttpRequest http) =>
            Disks().TaskAsync(Who(http), task, TaskRoutes.Wait(wait)));
        app.MapDelete("/v1/disk-tasks/{task}", Role.Operator, (string task, HttpRequest http) => Disks().CancelAsync(Who(http), task));
        foreach (var route in changes)
        {
            app.MapMethods($"/v1{route.Path}", [route.Method.Method], route.Least, route.Bind, async (http, request) =>
                await Disks().RunAsync(Who(http), (DiskRequest)request!, waits: !TaskRoutes.IsAsync(http)) is var task && task.HasEnded
                    ? Results.Ok(task) : Results.Accepted($"/v1/disk-tasks/{task.Task}", task));
        }
    }

    public static (HttpMethod Method, string Path, DiskRequest? Body) CallOf(DiskRequest request) =>
        changes.First(route => route.Request == request.GetType() && (request is not ProtectDiskRequest(false) || route.Method == Delete))
            .CallOf(request);

    /// <summary>The id of a task with several steps. The same work has the same digest on every host.</summary>
    public static string TaskOf(int host, string digest) => $"disk-{host}-{digest}";

    /// <returns>The host that runs a task with several steps; null for other tasks.</returns>
    public static int? HostOf(string? task) =>
        task?.Split('-') is ["disk", var id, _] && int.TryParse(id, CultureInfo.InvariantCulture, out var host) ? host : null;
}
