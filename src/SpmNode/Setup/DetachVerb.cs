using System.CommandLine;
using System.Text;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Setup;

/// <summary><c>spm domain detach</c>.</summary>
static class DetachVerb
{
    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "as shown by 'spm domain list'" };
        var home = new Option<string>("--home") { Description = "when the home domain is detached: the shared domain that replaces it" };
        var force = new Option<bool>("--force") { Description = "detach even if its node is down, or a guest needs its records" };
        var json = CommonOptions.Json();
        var command = new Command("detach", "Remove a domain from this host. Its volumes are kept.") { name, home, force, json };
        command.SetAction(async parsed =>
        {
            using var alone = HostServices.Lock();
            var host = HostDomains.Read();
            var domain = host.Get(parsed.GetValue(name)!);
            var successor = SuccessorOf(domain, parsed.GetValue(home), host);
            await RefuseInUseAsync(domain, parsed.GetValue(force));
            var steps = Detach(domain, successor, host);
            Output.Print(parsed.GetValue(json), new { domain.Name, Steps = steps },
                string.Join('\n', [$"Domain '{domain.Name}' is detached from this host.", .. steps]));
        });
        return command;
    }

    /// <returns>The next home domain; null if the home stays.</returns>
    static HostDomain? SuccessorOf(HostDomain domain, string? named, HostDomains host) =>
        host.All.Count == 1 ? throw Refusal.Conflict($"'{domain.Name}' is the only domain of this host. Disable {domain.Unit} instead.")
        : domain != host.Home ? named is null ? null : throw Refusal.Invalid($"'{domain.Name}' is not the home domain. Omit --home.")
        : named is not null && host.Get(named) is { SharedAddress: not null, IsLocal: false } next && next != domain ? next
        : throw Refusal.Conflict($"'{domain.Name}' is the home domain, which has the access tokens. Name its successor with --home: "
            + "a shared domain without a port of its own. Create the new tokens first, with 'spm access add --domain'.");

    static async Task RefuseInUseAsync(HostDomain domain, bool force)
    {
        var (_, status, failure) = await DomainQuery.AskOneAsync(TokenClient.OfUser, domain.Url, node => node.StatusAsync());
        if (status is { Active: [var first, ..] active })
        {
            throw Refusal.Conflict($"domain '{domain.Name}' has active volumes on this host ({active.Count}, such as {first.Volume}). "
                + $"Stop or migrate their guests, or move the disks with 'spm domain drain {Shell.Word(domain.Name)}'.");
        }
        if (status is not { LeaseMarginSeconds: > 0 } && !force)
        {
            throw Refusal.Unavailable($"it is unknown whether guests use domain '{domain.Name}': "
                + $"{failure?.Message ?? "its node has no lease."} If none does, use --force.");
        }
        if (!force)
        {
            await DependentGuests.RefuseDetachAsync(TokenClient.OfUser, domain.Url, domain.Name);
        }
    }

    static List<string> Detach(HostDomain domain, HostDomain? successor, HostDomains host)
    {
        var services = new HostServices();
        services.Run(domain.Unit, ["disable", "--now"], $"Stop the node of '{domain.Name}'");
        if (successor is not null)
        {
            var name = Encoding.UTF8.GetBytes($"{successor.Name}\n");
            FileReplacement.Write(HostDomains.HomeFile, name, FileReplacement.Readable, replace: true);
        }
        if (HostDomains.UnitFileOf(domain) is { } link && new FileInfo(link).LinkTarget is not null)
        {
            File.Delete(link);
        }
        File.Move(domain.File, $"{domain.File}.detached", overwrite: true);
        if (!HostDomains.Read().HasGateway)
        {
            services.Run(HostServices.Gateway, ["disable", "--now"], "Stop the gateway");
            services.Run(host.Home.Unit, ["try-restart"], $"Restart the node of '{host.Home.Name}', which takes its port back");
        }
        else if (successor is not null)
        {
            services.Run(HostServices.Gateway, ["restart"], "Restart the gateway");
        }
        return services.Steps;
    }
}
