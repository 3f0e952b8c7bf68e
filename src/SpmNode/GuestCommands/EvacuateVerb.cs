using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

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
        command.SetAction((parsed, stop) =>
        {
            List<string> nodes = DomainRoute.Current is { IsProvisional: true, All: var all } ? [.. all.Select(domain => domain.Url)]
                : [CommonOptions.UrlOf(parsed, url)];
            return new Evacuation(nodes, parsed.GetValue(transport)!, parsed.GetValue(json), stop)
                .RunAsync(parsed.GetValue(host)!.Trim(), parsed.GetValue(to)!.Trim());
        });
        return command.In(DomainScope.Deferred);
    }
}
