using System.CommandLine;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Chooses a command's domain from its <see cref="DomainScope"/>, so that commands only ever deal with one domain.</summary>
/// <param name="invoke">Runs a command line without routing it.</param>
sealed class DomainRouter(TypedCommand command, Func<ParseResult, Task<int>> invoke)
{
    readonly DomainScope scope = CommandScopes.Of(command.Parsed);

    bool IsOffline => scope == DomainScope.Storage;

    public async Task<int> RunAsync()
    {
        if (scope == DomainScope.None)
        {
            return await InvokeAsync(command.Parsed);
        }
        var (host, given, target) = (HostDomains.Read(), command.Value("--domain"), (scope as DomainScope.OfVolumes)?.Destination);
        var isName = given is not null && (!command.Takes("--lun") || IsName(given, host));
        if (command.Has("--domain") && !isName)
        {
            return await InvokeAsync(ServedBy(host) is { } running ? command.At(running.Url) : command.Parsed);
        }
        if (isName && given!.Contains('/') && host.Find(given) is null)
        {
            throw Refusal.NotFound($"'spm {command.Name}' works through a node, so --domain takes the name of an attached domain, not the "
                + $"location {given}. To recover a disk from a snapshot of a domain, use 'spm volume export --read-only'.");
        }
        if (await DiscoverAsync(host, isNamed: isName || IsName(target, host)) is not { } route
            || isName && !host.HasGateway && route.All is [{ Local: not null }] && route.Find(given!) is null)
        {
            return isName && !command.Takes("--lun")
                ? throw Refusal.NotFound($"no domain '{given}' is attached: the host has only one. Omit --domain.")
                : await InvokeAsync(command.Parsed);
        }
        DomainRoute.Current = route = route with { Chosen = isName ? route.Get(given!) : null, IsNamed = isName };
        if (IsOffline)
        {
            var location = route.Chosen is null ? null : route.Chosen.Local?.Options.Lun
                ?? throw Refusal.Invalid($"'spm {command.Name}' accesses the storage directly. Run it on a host, without --url.");
            return await InvokeAsync(new CommandTarget(location, null).Bind(command.Parsed));
        }
        if (route.Chosen is null && await EveryDomain.TryRunAsync(command, scope, route, invoke) is { } exitCode)
        {
            return exitCode;
        }
        route = await new DomainChoice(route).ChooseAsync(scope, command.Value("--on"));
        DomainRoute.Current = route with { Destination = IsName(target, host) ? route.Get(target!) : null };
        return await InvokeAsync(command.At(route.Chosen!.Url));
    }

    async Task<int> InvokeAsync(ParseResult routed)
    {
        if (IsOffline || (command with { Parsed = routed }).HasLocation)
        {
            FullProgram.Require();
        }
        if (scope is DomainScope.OfVolumes named)
        {
            await ShortPrefix.CheckAsync(command with { Parsed = routed }, named);
        }
        if (scope is DomainScope.NewVolume created)
        {
            await ShortPrefix.CheckAsync(command with { Parsed = routed }, created);
        }
        return await invoke(routed);
    }

    /// <summary>
    /// Whether the argument is a domain name. An existing path is treated as a path, unless it is the location of the domain with that
    /// name.
    /// </summary>
    static bool IsName(string? given, HostDomains host) => given is not null && HostDomains.IsName(DomainSet.Normalize(given))
        && (host.HasGateway && host.Find(given) is { } domain && IsAt(domain, given) || !Path.Exists(given));

    /// <summary>
    /// Finds the running local node of a domain that was given by location. A change is sent to that node, because an offline command would
    /// fail while an SPM is alive.
    /// </summary>
    HostDomain? ServedBy(HostDomains host) =>
        !IsOffline && command.Takes("--wait") && !command.Takes("--to-domain") && command.Value("--domain") is [_, ..] given
            ? host.All.FirstOrDefault(domain => IsAt(domain, given) && domain.IsRunning) : null;

    static bool IsAt(HostDomain domain, string given) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(given)) is var path
        && (domain.Options.Lun == given || domain.Options.Lun == path || domain.Options.Lun == $"{path}/{domain.Options.Uuid}");

    /// <returns>
    /// The domains to choose from, or null if there is no choice. A local command on a host with one domain needs no request for this.
    /// </returns>
    async Task<DomainRoute?> DiscoverAsync(HostDomains host, bool isNamed)
    {
        if (command.Url is not { } url || isNamed && url.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal))
        {
            if (host.HasGateway && !IsOffline)
            {
                return await DomainRoute.OfUserAsync(host);
            }
            return host.HasGateway || isNamed && host.All is not [] ? DomainRoute.Of(host) : null;
        }
        var namesNode = new Uri(url).AbsolutePath != "/";
        return isNamed || !namesNode && (host.HasGateway || !NodeAddress.IsForOwnHostOnly(url)) ? await DomainRoute.AtAsync(url) : null;
    }
}
