using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Runs;

namespace OvirtSpm.Workflows.Domains;

/// <summary>H31: asks a domain's hosts for their guests and free memory, and chooses among them.</summary>
/// <param name="url">A node of the domain.</param>
sealed class HostLoads(WorkflowContext context, string url)
{
    /// <summary>A host needs up to 3 s to find that its libvirt is silent.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>H24: only the hosts that receive restarted guests, or have the definition, may be chosen.</summary>
    public bool NeedsAdmission { get; init; }

    /// <param name="guest">A registered guest whose needs are compared with each host.</param>
    /// <returns>The hosts, of which those that answer have their load.</returns>
    public async Task<IReadOnlyList<HostReply>> ReadAsync(Guid? guest = null)
    {
        await using var node = context.Connect(url);
        return await AddToAsync(await node.HostsAsync(), guest);
    }

    /// <inheritdoc cref="ReadAsync"/>
    public async Task<IReadOnlyList<HostReply>> AddToAsync(IReadOnlyCollection<HostReply> hosts, Guid? guest = null)
    {
        var asked = hosts.Where(host => host.MayAnswer()).Select(host => $"{host.HostId}");
        var answers = await PoolHosts.AskAsync(context.Connect, url, asked, node => node.LoadAsync(guest?.ToString()), Timeout);
        var loads = answers.ToDictionary(answer => answer.Domain, answer => answer.Value);
        return [.. hosts.Select(host => host with { Load = loads.GetValueOrDefault($"{host.HostId}") })];
    }

    /// <param name="guest">Null for a guest that is not registered.</param>
    /// <param name="leaves">The host that the guest must leave. Without one, the guest's own host comes first.</param>
    /// <returns>The names of the hosts that could run the guest, best first.</returns>
    /// <exception cref="Refusal">There is none.</exception>
    public async Task<List<string>> ChooseAsync(string name, GuestMemory memory, DefinitionReply? guest, string? leaves = null)
    {
        var uuid = guest?.Uuid ?? Guid.Empty;
        var hosts = (await ReadAsync(guest?.Uuid)).Where(host => host.MayAnswer() && host.Name != leaves);
        var wanted = new WantedGuest(uuid, name, Guid.Empty, guest?.Host ?? "") { Memory = memory, Hosts = guest?.Hosts };
        var (targets, why) = new Guests.Restarts.Placement([.. hosts.Select(host => StandingOf(host, uuid))], "guests").Place(wanted);
        return why is null ? targets.ConvertAll(host => host.Name)
            : throw Refusal.Conflict($"no host was found for guest '{name}', because {why}. Fix that, or name a host.");
    }

    public static GuestMemory MemoryOf(DefinitionReply guest) => new(guest.MemoryBytes ?? 0, guest.HugePages == true);

    HostStanding StandingOf(HostReply host, Guid guest)
    {
        var standing = new HostStanding(host.HostId, host.Name, host.Url!, Presence.Renewing);
        if (host.Load is not { } load)
        {
            return standing;
        }
        var unfit = load.Lack is { } lack ? new Dictionary<Guid, string> { [guest] = lack } : null;
        return standing with { Room = new(load.FreeBytes, ObjectionOf(host, load)) { FreeHugeBytes = load.FreeHugeBytes, Unfit = unfit } };
    }

    string? ObjectionOf(HostReply host, HostLoadReply load)
    {
        if (!load.HasLibvirt)
        {
            return "its libvirt is not running";
        }
        if (host.Maintenance)
        {
            return "it is in maintenance mode";
        }
        return NeedsAdmission && load.AdmitsOperator != true ? load.Objection : null;
    }
}
