using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/guest-tasks</c>: served by the node that watches the guest, which need not be the SPM.</summary>
static class GuestTaskRoutes
{
    public static void Map(WebApplication app, INodeService node)
    {
        IGuestTasks Tasks() => node.GuestTasks ?? throw Refusal.Unsupported(LocalDomain.NoChains);

        app.MapGet("/v1/guest-tasks", Role.Viewer, () => node.GuestTasks?.List() ?? []);
        app.MapPost("/v1/guest-tasks", Role.Operator, "{work} of '{guest|disks}'", async (GuestWork work, HttpRequest http) =>
        {
            // These need an admin: a move accesses the other pool as root, and a migration sends the guest's memory to a given address.
            Access.Require(http.HttpContext, work is GuestWork.Move or GuestWork.Migrate { Via: not null } ? Role.Admin : Role.Operator, work);
            var names = await DiskNaming.ReadAsync(node, work.Disks ?? []);
            var what = $"{work.Kind} of '{work.Guest ?? string.Join("', '", work.Disks ?? [])}' while the guest runs";
            return await ApiServer.Audited(node, http, names.Apply(what), Tasks().BeginAsync(work));
        });
        app.MapGet("/v1/guest-tasks/{task}", Role.Viewer, (string task, double? wait) => Tasks().GetAsync(task, TaskRoutes.Wait(wait)));
        app.MapDelete("/v1/guest-tasks/{task}", Role.Operator, "task cancel {task}", (string task, HttpRequest http) =>
            TaskRoutes.Cancelled(node, http, Tasks().Cancel(task)));
        app.MapGet("/v1/guest-tasks/{task}/nbd", Role.Operator, (string task, HttpContext http) => Tasks().SocketOf(task).ServeAsync(http));
        app.MapPost("/v1/guest-tasks/{task}/finish", Role.Operator, "task finish {task}", (string task) => Tasks().Finish(task));
        app.MapPost("/v1/guest-tasks/{task}/advance", Role.Operator, "task advance {task}",
            (string task, AdvanceRequest request) => Tasks().AdvanceAsync(task, request.Stage));
        app.MapPost("/v1/volumes/{volume}/migrate-prepare", Role.Operator, "prepare the migration of '{volume}'",
            (string volume) => Tasks().PrepareMigrationAsync(volume));
        app.MapGet("/v1/backups", Role.Viewer, () => node.Backups?.Ages ?? []);
        app.MapPost("/v1/backups", Role.Operator, "report the backup of {disks}", async (BackupReport report) =>
            node.Backups?.Record(report, await node.AskAsync(ListVolumesRequest.WithoutSizes)) ?? []);
        app.MapGet("/v1/backup-locations", Role.Operator, () => node.Backups?.Locations ?? []);
        app.MapPost("/v1/backup-locations", Role.Operator, "record the backup directory '{path}' of '{machine}'",
            (BackupLocation location) => node.Backups?.Record(location) ?? []);
        app.MapPost("/v1/peer-steps", Role.Member, "step {step} for {task|disk|disks}",
            (PeerStep step) => step is PeerStep.Expect or PeerStep.Claim or PeerStep.GiveWay
            ? AttachmentRoutes.Of(node).AnswerAsync(step) : Tasks().AnswerAsync(step));
    }
}
