using System.CommandLine;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm host evacuate</c>, and the return of the guests. A node runs both as tasks.</summary>
sealed class EvacuateVerb
{
    readonly MigrateVerb migration = new();

    readonly Option<bool> restartOthers = new("--restart-others")
    {
        Description = "shut down the registered guests that cannot migrate, and start them again",
    };

    public Command AddTo(Command command)
    {
        command.Add(restartOthers);
        return migration.AddTo(command);
    }

    public static Command Create()
    {
        var host = new Argument<string>("HOST") { Description = "name or host id" };
        var to = new Option<string>("--to")
        {
            Description = "name or host id of the host that receives the guests; by default, they are spread by free memory",
        };
        var (verb, url, json) = (new EvacuateVerb(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("evacuate", "Put a host into maintenance and migrate its guests, or restart the registered guests of a "
            + "host that has failed.") { host, to, url, json };
        command.SetAction((parsed, stop) =>
        {
            var request = new EvacuateHostRequest(parsed.GetValue(to)?.Trim()) { Disk = parsed.GetValue(host)! };
            return verb.RunAsync(parsed, request, url, parsed.GetValue(json), stop);
        });
        return verb.AddTo(command).In(DomainScope.Deferred);
    }

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(ParseResult parsed, HostGuestsRequest request, Option<string> url, bool asJson, CancellationToken stop)
    {
        var each = migration.RequestOf(parsed, to: null);
        request = request with
        {
            Disk = request.Disk.Trim(), RestartOthers = parsed.GetValue(restartOthers), Force = each.Force,
            TimeoutSeconds = each.TimeoutSeconds, Transport = each.Transport,
        };
        // The node of any domain moves the guests of all.
        await using var node = TokenClient.OfUser(
            DomainRoute.Current is { IsProvisional: true, All: [var home, ..] } ? home.Url : CommonOptions.UrlOf(parsed, url));
        await MigrationHosts.RequireUpgradedAsync(node);
        // A text that is no host's name might address another route.
        MigrationHosts.Find(await node.HostsAsync(), request.Disk);
        DiskProgress? progress = null;
        try
        {
            await CommandContext.RunAsync("migrating", asJson, stop, async context =>
            {
                progress = context.Progress;
                // The request has no id, so that it needs no SPM: that may be the host which has failed.
                return await new DiskRunner(context, node).FollowAsync(await node.BeginAsync(request));
            });
            PrintTotal(asJson, progress!.Details.Evacuation!);
            return 0;
        }
        catch (Refusal failed) when (failed.Code == RefusalCode.Conflict && progress?.Details.Evacuation is { Guests: not [] } partial)
        {
            PrintTotal(asJson, partial);
            return Failures.Report(failed.Message, $"{failed.Code}");
        }
        finally
        {
            if (progress?.Details.Evacuation?.WayBack is { } wayBack)
            {
                CommandContext.Note(wayBack);
            }
        }
    }

    static void PrintTotal(bool asJson, EvacuationReply result)
    {
        var (moved, place) = (result.Guests.Count(guest => guest.Host is not null), result.To is null ? "" : $" to '{result.To}'");
        Output.Print(asJson, result.Guests, PlainText.Line($"{moved} of {result.Guests.Count} guests moved{place}"));
    }
}
