using OvirtSpm.Api.Http;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>The domains among which a command has been routed. Only commands read it; see <see cref="CommandContext"/>.</summary>
sealed record DomainRoute(IReadOnlyList<DomainNode> All) : DomainSet(All)
{
    static readonly AsyncLocal<DomainRoute?> current = new();

    /// <summary>The running command's route; null if it was not routed, as is usual on a host with one domain.</summary>
    public static DomainRoute? Current { get => current.Value; set => current.Value = value; }

    /// <summary>The domain that the command works on.</summary>
    public DomainNode? Chosen { get; init; }

    /// <summary>The user has named <see cref="Chosen"/> with <c>--domain</c>.</summary>
    public bool IsNamed { get; init; }

    /// <summary>The user has named no domain, and the command chooses one itself after reading its input.</summary>
    public bool IsProvisional { get; init; }

    /// <summary>The user has named no domain, and none has what the command names, so <see cref="Chosen"/> is merely the first.</summary>
    public bool IsFallback { get; init; }

    /// <summary>The domain of the volume that <c>--from</c> or <c>--parent</c> names, if it differs from <see cref="Chosen"/>.</summary>
    public DomainNode? Origin { get; init; }

    /// <summary>The UUID of the volume in <see cref="Origin"/>.</summary>
    public string? OriginVolume { get; init; }

    /// <summary>The domain that <c>--to-domain</c> names.</summary>
    public DomainNode? Destination { get; init; }

    public static DomainRoute Of(HostDomains host) => new(host.Nodes.All);

    /// <summary>This host's domains. A user who may not open the nodes' sockets, but may have a token, gets the gateway's.</summary>
    /// <returns>Null if there is no gateway at the host's address.</returns>
    public static async Task<DomainRoute?> OfUserAsync(HostDomains host) =>
        host.HasGateway && !host.CanUseSockets && host.Home.SharedAddress is { } gateway ? await AtAsync(gateway.Url) : Of(host);

    /// <returns>Null if there is no gateway at the address.</returns>
    public static async Task<DomainRoute?> AtAsync(string url)
    {
        var gateway = new Uri(url).GetLeftPart(UriPartial.Authority);
        await using var host = TokenClient.OfUser(gateway, NodeSocket.ReadyLimit);
        try
        {
            return new([.. (await host.DomainsAsync()).Select(one => new DomainNode(one.Name, gateway + DomainPath.Prefix + one.Name))]);
        }
        catch (Refusal plain) when (plain.IsUnknownRoute)
        {
            return null;
        }
    }
}
