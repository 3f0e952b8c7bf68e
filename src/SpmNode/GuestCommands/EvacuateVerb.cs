using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm host evacuate</c>.</summary>
static class EvacuateVerb
{
    public static Command Create()
    {
        var host = new Argument<string>("HOST") { Description = "name or host id" };
        var to = new Option<string>("--to") { Description = "name or host id of the host that receives the guests", Required = true };
        var transport = new Option<string>("--transport")
        {
            Description = "how virsh connects to other hosts; ssh by default", DefaultValueFactory = _ => "ssh",
        }.AcceptOnlyFromAmong("ssh", "tls", "tcp");
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("evacuate", "Put a host into maintenance and migrate its guests, or restart the registered guests of a "
            + "host that has failed.") { host, to, transport, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            List<string> nodes = DomainRoute.Current is { IsProvisional: true, All: var all } ? [.. all.Select(domain => domain.Url)]
                : [CommonOptions.UrlOf(parsed, url)];
            var asJson = parsed.GetValue(json);
            var context = CommandContext.Create(asJson, stop);
            var result = await new Evacuation(context, nodes, HostLibvirt.InstalledVirsh, parsed.GetValue(transport)!)
            {
                Report = asJson ? _ => { } : Print,
            }.RunAsync(parsed.GetValue(host)!.Trim(), parsed.GetValue(to)!.Trim());
            var moved = result.Guests.Count(guest => guest.Error is null);
            Output.Print(asJson, result.Guests, PlainText.Line($"{moved} of {result.Guests.Count} guests moved to '{result.Target}'"));
            var code = result.Failure is { } failure ? Failures.Report(failure.Message, $"{failure.Code}") : 0;
            if (result.WayBack is { } wayBack)
            {
                CommandContext.Note(wayBack);
            }
            return code;
        });
        return command.In(DomainScope.Deferred);
    }

    static void Print(EvacuatedGuest outcome) =>
        Console.Out.WriteLine(PlainText.Line($"{outcome.Guest}: {(outcome.Error is { } why ? $"not moved: {why}" : outcome.Result)}"));
}
