using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain drain</c>.</summary>
static class DrainVerb
{
    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "as shown by 'spm domain list'" };
        var to = new Option<string[]>("--to-domain") { Description = "move only to this domain; may be repeated" };
        var (speed, url, json) = (LiveOptions.Speed(), CommonOptions.Url(), CommonOptions.Json());
        var drop = LiveOptions.Drop();
        var command = new Command("drain", "Close a domain, and move its disks, snapshots and templates to other domains while the "
            + "guests run. The node continues if the terminal closes; Ctrl-C cancels.") { name, to, speed, drop, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var route = DomainRoute.Current = await DomainList.RouteAsync(parsed, url, namesDomain: true);
            var source = route.Get(parsed.GetValue(name)!);
            var request = new DrainDomainRequest(parsed.GetValue(to), LiveOptions.SpeedOf(parsed, speed), LiveOptions.DropOf(parsed, drop));
            await using var node = TokenClient.OfUser(source.Url);
            await CommandContext.RunAsync("draining", parsed.GetValue(json), stop, async context =>
            {
                try
                {
                    return await new DiskRunner(context, node).SendAsync(request);
                }
                finally
                {
                    Print(source.Name, context.Progress.Details, parsed.GetValue(json));
                }
            });
        });
        return command.In(DomainScope.None);
    }

    static void Print(string domain, DiskTaskDetails details, bool asJson)
    {
        if (details.Left is { } left)
        {
            Output.Print(asJson, new DrainResult(details.Moves ?? [], left), left > 0 ? $"domain '{domain}' is closed"
                : $"domain '{domain}' is closed and empty. Remove it from each host with 'spm domain detach {Shell.Word(domain)}'");
        }
    }
}
