using System.Net;
using OvirtSpm.Node.Setup;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Setup;

/// <summary><c>spm init</c> or <c>spm join</c> on a host that has its settings. They stay, and only the later steps are repeated.</summary>
static class RepeatedSetup
{
    /// <exception cref="Refusal">An option differs from the settings or from the domain. An omitted option never does.</exception>
    public static async Task<SetupPlan> PlanAsync(SetupChoice choice)
    {
        var options = NodeSettings.ReadFile(choice.Config);
        options.SectorSize ??= choice.SectorSize;
        void RequireSame(string option, string? given, string? present)
        {
            if (given is not null && given != present)
            {
                throw Refusal.Conflict($"this host is already set up with {option} {present}, not {given}. Nothing was done. Its settings "
                    + $"are in {choice.Config}, and 'spm domain attach' adds another domain. To start over, stop the node and remove "
                    + "that file.");
            }
        }

        RequireSame("--domain", await StableNameAsync(choice.Lun, options), await StableNameAsync(options.Lun, options));
        RequireSame("--name", choice.Name?.Trim(), options.Name);
        RequireSame("--address", choice.Address is { } address ? SetupPlan.Listen(address) : null, $"{IPEndPoint.Parse(options.Listen)}");
        RequireSame("--watchdog", choice.Watchdog, options.Watchdog);
        await using var reader = StorageKinds.Find(options.Domain()).OpenReader();
        var domain = await reader.AskAsync(new GetDomainRequest());
        RequireSameDomain(choice, domain);

        var settings = new HostSettings(options.Lun!, options.Name, options.Listen, options.Watchdog, options.Activation)
        {
            SeparateNetworks = options.SeparateNetworks ? true : null,
        };
        var restarts = new RestartChoice(options.RestartGuests, options.RestartGuests ? "on" : "off");
        return new SetupPlan(choice, Host: null, Guid.Parse(domain.Domain), Wanted: null, settings, options.Watchdog, restarts)
        {
            Pool = $"domain {domain.Domain} on {options.Lun}", Node = options,
        };
    }

    /// <exception cref="Refusal">The existing domain is not the one that the options of <c>spm init</c> describe.</exception>
    public static void RequireSameDomain(SetupChoice choice, DomainReply domain)
    {
        static void RequireSame(string option, object? given, object present)
        {
            if (given is not null && !given.Equals(present))
            {
                throw Refusal.Conflict($"the pool is already set up with {option} {present}, not {given}. Nothing was done. "
                    + "Omit that option, or change the pool with 'spm domain set'.");
            }
        }

        RequireSame("--io-timeout", choice.IoTimeoutSeconds, domain.IoTimeoutSeconds);
        RequireSame("--watchdog-timeout", choice.WatchdogTimeoutSeconds, domain.WatchdogTimeoutSeconds);
        RequireSame("--takeover", choice.Takeover, domain.Space.Takeover ?? "proven");
    }

    /// <summary>A LUN has several paths, so two of them are compared by the name that the settings would get.</summary>
    static async Task<string?> StableNameAsync(string? location, NodeOptions options)
    {
        try
        {
            return location is null ? null
                : (await StorageKinds.Named(null, location).PrepareHostAsync(location, options.SectorSize, isNew: false)).Location;
        }
        catch (Exception unusable) when (Defects.IsExpected(unusable))
        {
            return location;
        }
    }
}
