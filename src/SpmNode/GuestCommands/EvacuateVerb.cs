using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm host evacuate</c>, and the other commands that have libvirt migrate guests.</summary>
static class EvacuateVerb
{
    public static Command Create()
    {
        var host = new Argument<string>("HOST") { Description = "name or host id" };
        var to = new Option<string>("--to")
        {
            Description = "name or host id of the host that receives the guests; by default, they are spread by free memory",
        };
        var transport = Transport();
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("evacuate", "Put a host into maintenance and migrate its guests, or restart the registered guests of a "
            + "host that has failed.") { host, to, transport, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (nodes, target) = (NodesOf(parsed, url), parsed.GetValue(to)?.Trim());
            var asJson = parsed.GetValue(json);
            var context = CommandContext.Create(asJson, stop);
            var result = await new Evacuation(context, nodes, HostLibvirt.InstalledVirsh, parsed.GetValue(transport)!)
            {
                Report = asJson ? _ => { } : outcome => Print(outcome, namesHost: target is null),
            }.RunAsync(parsed.GetValue(host)!.Trim(), target);
            PrintTotal(asJson, result.Guests, result.Target);
            var code = result.Failure is { } failure ? Failures.Report(failure.Message, $"{failure.Code}") : 0;
            if (result.WayBack is { } wayBack)
            {
                CommandContext.Note(wayBack);
            }
            return code;
        });
        return command.In(DomainScope.Deferred);
    }

    public static Option<string> Transport() => new Option<string>("--transport")
    {
        Description = "how virsh connects to other hosts; ssh by default", DefaultValueFactory = _ => "ssh",
    }.AcceptOnlyFromAmong("ssh", "tls", "tcp");

    /// <summary><c>spm host maintenance HOST off --bring-back</c>.</summary>
    public static async Task BringBackAsync(WorkflowContext context, List<string> nodes, string host, string transport, bool asJson)
    {
        var (home, guests) = await new GuestMigrations(context, nodes, HostLibvirt.InstalledVirsh, transport)
        {
            Report = asJson ? _ => { } : outcome => Print(outcome, namesHost: false),
        }.BringBackAsync(host.Trim());
        PrintTotal(asJson, guests, home);
        if (guests.FindAll(guest => guest.Error is not null) is [_, ..] left)
        {
            throw Refusal.Conflict($"'{home}' is in service, but these guests have not returned: "
                + $"{string.Join(", ", left.Select(guest => guest.Guest))}. Fix the causes, and repeat the command.");
        }
    }

    /// <returns>This host's node of each domain, unless the user has named one.</returns>
    public static List<string> NodesOf(ParseResult parsed, Option<string> url) =>
        DomainRoute.Current is { IsProvisional: true, All: var all } ? [.. all.Select(one => one.Url)] : [CommonOptions.UrlOf(parsed, url)];

    static void PrintTotal(bool asJson, IReadOnlyList<EvacuatedGuest> guests, string? target)
    {
        var (moved, place) = (guests.Count(guest => guest.Error is null), target is null ? "" : $" to '{target}'");
        Output.Print(asJson, guests, PlainText.Line($"{moved} of {guests.Count} guests moved{place}"));
    }

    static void Print(EvacuatedGuest outcome, bool namesHost)
    {
        var place = namesHost ? $", now on '{outcome.Host}'" : "";
        var result = outcome.Error is { } why ? $"not moved: {why}" : outcome.Result + place;
        Console.Out.WriteLine(PlainText.Line($"{outcome.Guest}: {result}"));
    }
}
