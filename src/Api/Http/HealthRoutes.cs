using Microsoft.AspNetCore.Builder;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Http;

/// <summary>The health of the pool and its guests, and the reports of backups on which it depends.</summary>
static class HealthRoutes
{
    public static void Map(WebApplication app, INodeService node, ApiServerOptions options)
    {
        var source = new NodePoolSource(node, options.Others, options.Disks);
        var survey = new HealthSurvey(source, TimeProvider.System);
        app.MapGet("/v1/definitions", Role.Viewer, async (bool? all, string? name) =>
        {
            var guests = await ListGuestsAsync(all == true);
            return name is null ? guests : [.. guests.Where(guest => guest.Name == name)];
        });
        app.MapGet("/v1/health", Role.Viewer, async (ushort? limitMilliseconds) => ProblemList.Of(
            limitMilliseconds is { } limit ? await survey.ReadAsync(TimeSpan.FromMilliseconds(limit)) : await survey.ReadAsync()));
        app.MapGet("/v1/backup-runs", Role.Viewer, () => node.Backups?.Runs ?? []);
        app.MapPost("/v1/backup-runs", Role.Operator, "report the backup to '{directory}'", (BackupRunReply run) => Record(node, run));
        app.MapPost("/v1/backup-runs/begin", Role.Operator, "begin the backup to '{directory}'", (BackupStart start) =>
        {
            node.Backups?.Begin(start);
            return node.Backups?.Runs ?? [];
        });

        async Task<IReadOnlyList<DefinitionReply>> ListGuestsAsync(bool all)
        {
            if (!all)
            {
                return node.Definitions is { } stored ? await stored.ListAsync() : [];
            }
            return GuestVerdict.AllOf(await survey.ReadAsync() with { Records = await source.DefinitionsAsync() });
        }
    }

    static IReadOnlyList<BackupRunReply> Record(INodeService node, BackupRunReply run)
    {
        var runs = node.Backups?.Record(run) ?? [];
        if (runs is [{ Error: { } error }, ..])
        {
            node.History.Note(PoolEvent.Of(EventKind.BackupFailed, $"the automatic backup failed: {error}"));
        }
        return runs;
    }
}
