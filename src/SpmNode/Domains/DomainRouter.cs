using System.CommandLine;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>
/// Chooses the domain for a command and runs the command with that node's <c>--url</c>, so that commands only ever deal with one domain.
/// </summary>
/// <param name="invoke">Runs a command line without routing it.</param>
sealed class DomainRouter(Func<TypedCommand, Task<int>> invoke)
{
    /// <summary>Commands for which <c>--domain</c> is always a location, or that find their domains themselves.</summary>
    static readonly string[] unrouted =
        ["init", "join", "node", "demo", "domain create", "domain attach", "domain list", "domain drain", "libvirt hook"];

    /// <summary>Gives <c>--domain</c> to the commands that only work through a node.</summary>
    public static Command WithDomainOption(Command command, string group = "")
    {
        var name = $"{group} {command.Name}".Trim();
        bool Takes(string option) => TypedCommand.OptionOf(command, option) is not null;
        if (Takes("--url") && !Takes("--domain") && !unrouted.Contains(name))
        {
            command.Add(new Option<string>("--domain") { Description = "the name of a domain, as in 'spm domain list'" });
        }
        command.Subcommands.ToList().ForEach(verb => WithDomainOption(verb, name));
        return command;
    }

    public async Task<int> RunAsync(TypedCommand command)
    {
        var isHelp = command.Parsed.Action != command.Parsed.CommandResult.Command.Action;
        if (isHelp || unrouted.Contains(command.Name) || !command.Takes("--domain"))
        {
            return await invoke(command);
        }
        var (host, given, target) = (HostDomains.Read(), command.Value("--domain"), command.Value("--to-domain"));
        var isName = given is not null && (!command.Takes("--lun") || IsName(given, host));
        if (command.Has("--domain") && !isName)
        {
            return await invoke(ServedBy(command, host) is { } running ? command.At(new(running.Name, running.Url, running)) : command);
        }
        if (isName && given!.Contains('/') && host.Find(given) is null)
        {
            throw Refusal.NotFound($"'spm {command.Name}' works through a node, so --domain takes the name of an attached domain, not the "
                + $"location {given}. To recover a disk from a snapshot of a domain, use 'spm volume export --read-only'.");
        }
        if (await DiscoverAsync(command, host, isNamed: isName || IsName(target, host)) is not { } route
            || isName && !host.HasGateway && route.All is [{ Local: not null }] && route.Find(given!) is null)
        {
            return isName && !command.Takes("--lun")
                ? throw Refusal.NotFound($"no domain '{given}' is attached: the host has only one. Omit --domain.") : await invoke(command);
        }
        DomainRoute.Current = route = route with { Chosen = isName ? route.Get(given!) : null };
        if (IsOffline(command))
        {
            return await invoke(route.Chosen is null ? command : command.With("--domain", route.Chosen.Local?.Options.Lun
                ?? throw Refusal.Invalid($"'spm {command.Name}' accesses the storage directly. Run it on a host, without --url.")));
        }
        if (route.Chosen is null && await EveryDomain.TryRunAsync(command, route, invoke) is { } exitCode)
        {
            return exitCode;
        }
        (command, route) = await new DomainChoice(command, route).ChooseAsync();
        DomainRoute.Current = route;
        command = IsName(target, host) ? command.With("--to-domain", null).With("--to-url", route.Get(target!).Url) : command;
        return await invoke(command.At(route.Chosen!));
    }

    /// <summary>
    /// Whether the argument is a domain name. An existing path is treated as a path, unless it is the location of the domain with that
    /// name.
    /// </summary>
    static bool IsName(string? given, HostDomains host) => given is not null && HostDomains.IsName(HostDomains.Normalize(given))
        && (host.HasGateway && host.Find(given) is { } domain && IsAt(domain, given) || !Path.Exists(given));

    static bool IsOffline(TypedCommand command) =>
        !command.Takes("--url") || command.Has("--io-timeout") || command.Has("--watchdog-timeout")
        || command.Name == "volume export" && command.Has("--read-only");

    /// <summary>
    /// Finds the running local node of a domain that was given by location. A change is sent to that node, because an offline command would
    /// fail while an SPM is alive.
    /// </summary>
    static HostDomain? ServedBy(TypedCommand command, HostDomains host) =>
        !IsOffline(command) && command.Takes("--wait") && !command.Takes("--to-domain") && command.Value("--domain") is [_, ..] given
            ? host.All.FirstOrDefault(domain => IsAt(domain, given) && domain.IsRunning) : null;

    static bool IsAt(HostDomain domain, string given) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(given)) is var path
        && (domain.Options.Lun == given || domain.Options.Lun == path || domain.Options.Lun == $"{path}/{domain.Options.Uuid}");

    /// <returns>
    /// The domains to choose from, or null if there is no choice. A local command on a host with one domain needs no request for this.
    /// </returns>
    static async Task<DomainRoute?> DiscoverAsync(TypedCommand command, HostDomains host, bool isNamed)
    {
        if (command.Url is not { } url || isNamed && url.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal))
        {
            if (host.HasGateway && !Environment.IsPrivilegedProcess && !IsOffline(command) && !host.All.Any(domain => domain.IsRunning)
                && host.Home.SharedAddress is { } gateway)
            {
                // This user may not open the nodes' sockets, but may have a token.
                return await DomainRoute.AtAsync(gateway.Url);
            }
            return host.HasGateway || isNamed && host.All is not [] ? DomainRoute.Of(host) : null;
        }
        var namesNode = new Uri(url).AbsolutePath != "/";
        return isNamed || !namesNode && (host.HasGateway || !NodeAddress.IsForOwnHostOnly(url)) ? await DomainRoute.AtAsync(url) : null;
    }
}
