using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/disks</c>, <c>/v1/drains</c> and <c>/v1/disk-tasks</c>. Every node serves them without a redirect.</summary>
static class DiskRoutes
{
    const string Disk = DiskChangeRoutes.Disk;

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
        foreach (var route in DiskChangeRoutes.All)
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
}
