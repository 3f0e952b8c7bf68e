using OvirtSpm.VolumeOps;

namespace OvirtSpm.Workflows.Domains;

/// <summary>The properties of a domain that determine where a new disk is placed.</summary>
/// <param name="RoomBytes">Free space above the reserve.</param>
/// <param name="Hosts">The names of the hosts whose node runs.</param>
/// <param name="ExtentBytes">Null unless the domain is on LUNs.</param>
sealed record Placement(
    DomainNode Node, bool IsShared, bool IsOpen, long RoomBytes, int FreeSlots, IReadOnlySet<string> Hosts, long? ExtentBytes = null)
{
    /// <summary>R46: the part of <see cref="RoomBytes"/> that disk moves must leave free for guests if no reserve is set.</summary>
    public long MarginBytes { get; init; }

    public static Task<Answer<DomainNode, Placement>[]> SurveyAsync(
        ConnectNode connect, IEnumerable<DomainNode> domains, TimeSpan? timeout = null) =>
        DomainQuery.AskAsync(domains, (domain, _) => ReadAsync(connect, domain), timeout, DomainQuery.ProbeOf(connect));

    /// <param name="preferred">The domains that have the new volume's parent or source.</param>
    public static async Task<DomainNode> ChooseAsync(
        WorkflowContext context, IReadOnlyList<DomainNode> domains, IReadOnlyList<DomainNode> preferred)
    {
        var answers = await SurveyAsync(context.Connect, domains);
        if (Choose(answers.Select(answer => answer.Value).OfType<Placement>(), preferred) is not { } chosen)
        {
            var code = answers.Any(answer => answer.Failure is not null) ? RefusalCode.Unavailable : RefusalCode.NoSpace;
            throw new Refusal(code, "no shared domain can take a new disk: each is closed, full or not responding. "
                + "See 'spm domain list', or specify --domain.");
        }
        foreach (var silent in answers.Where(answer => answer.Failure is not null))
        {
            context.Note($"domain '{silent.Domain.Name}' was not considered: {silent.Failure!.Message}");
        }
        context.Note($"using domain '{chosen.Node.Name}'");
        return chosen.Node;
    }

    /// <summary>
    /// Ranks by preference, then number of hosts, then free space: a domain that fewer hosts have attached restricts where the guest can
    /// run.
    /// </summary>
    public static Placement? Choose(IEnumerable<Placement> domains, IReadOnlyList<DomainNode> preferred, long bytes = 1, int slots = 1) =>
        domains.Where(one => one.IsOpen && (one.IsShared || preferred.Contains(one.Node)))
            .Where(one => one.RoomBytes >= bytes && one.FreeSlots >= slots)
            .MaxBy(one => (preferred.Contains(one.Node), one.Hosts.Count, one.RoomBytes));

    static async Task<Placement> ReadAsync(ConnectNode connect, DomainNode domain)
    {
        await using var node = connect(domain.Url);
        var (asking, hosts, status) = (node.AskAsync(new GetDomainRequest()), node.HostsAsync(), node.StatusAsync());
        var found = await asking;
        if ((await status).LeaseMarginSeconds <= 0)
        {
            throw Refusal.Unavailable("this host has no lease in it.");
        }
        var roomBytes = found.Space.FreeBytes - found.Space.ReserveBytes;
        var running = (await hosts).Where(host => host.State is "live" or "unknown").Select(host => host.Name).ToHashSet();
        return new Placement(
            domain, IsShared: !LocalDomain.Is(found.Kind), IsOpen: found.Space.State != "closed", roomBytes,
            found.FreeSlots ?? int.MaxValue, running, found.Kind == "block" ? found.ExtentSizeBytes : null)
        {
            MarginBytes = roomBytes - MaintenanceSpace.Of(found).MaintenanceBytes,
        };
    }
}
