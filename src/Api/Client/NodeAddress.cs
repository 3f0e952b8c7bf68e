using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>Where an address leads that a node tells other hosts.</summary>
/// <param name="url">What this node tells them.</param>
/// <param name="listening">Where its API really is.</param>
sealed class NodeAddress(string url, IPEndPoint listening)
{
    /// <summary>Of a node's API, where nothing else is said.</summary>
    public const int UsualPort = 7400;

    public string Url => url;

    /// <summary>An address that begins with <c>https://</c> and is this node's own port: hosts know by themselves that TLS is spoken there.</summary>
    /// <remarks>With another port or address, or where this node listens on loopback, something stands before it and has the certificate.</remarks>
    public static NodeAddress Of(string? advertised, IPEndPoint listening) => new(
        advertised is null ? $"http://{listening}"
        : Uri.TryCreate(advertised, UriKind.Absolute, out var told) && told.Scheme == Uri.UriSchemeHttps && told.Port == listening.Port && !IPAddress.IsLoopback(listening.Address) && LeadsTo(told.DnsSafeHost, listening.Address)
            ? new UriBuilder(told) { Scheme = Uri.UriSchemeHttp }.Uri.GetLeftPart(UriPartial.Authority) : advertised,
        listening);

    /// <summary>Whoever uses it reaches its own machine, or nothing: loopback, "every address", or one that counts on a single cable.</summary>
    public static bool IsForOwnHostOnly(string url) => AddressOf(url) is { } address && (IsOfEveryHost(address) || address.IsIPv6LinkLocal);

    /// <summary>As a URL has it.</summary>
    public static string Bracketed(string host) => host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host;

    /// <summary>Used on this host, the address that another node tells is answered by this one.</summary>
    public bool IsAnsweredHere(string other)
    {
        if (!Uri.TryCreate(other, UriKind.Absolute, out var told))
        {
            return false;
        }
        if (Uri.TryCreate(url, UriKind.Absolute, out var own) && own.Authority == told.Authority)
        {
            return true;
        }
        return told.Port == listening.Port && AddressOf(other) is { } address && address.AddressFamily == listening.AddressFamily
            && (address.Equals(listening.Address) || MatchesByWildcard(address));

        bool MatchesByWildcard(IPAddress target) =>
            IsOfEveryHost(target) && (IsAny(target) || IsAny(listening.Address)) && IsOfEveryHost(listening.Address);
    }

    /// <summary>What its own host's log says at start; null when nothing is to be said.</summary>
    public string? Explain() =>
        IsForOwnHostOnly(url) ? $"other hosts cannot reach {url}, which is only suitable for a pool on a single machine. "
            + $"Does the pool span several? {Advice("this node", url)}"
        : IPAddress.IsLoopback(listening.Address) ? $"this node advertises {url} but listens on {listening}: "
            + "other hosts can reach it only if this host forwards their connections."
        : null;

    /// <summary>What to do where a node tells an address that the others cannot use.</summary>
    /// <param name="node">Which one: "this node", "the SPM's node".</param>
    public static string Advice(string node, string url) => IsForOwnHostOnly(url)
        ? $"Start {node} with --listen ADDRESS:{(Uri.TryCreate(url, UriKind.Absolute, out var told) ? told.Port : 7400)}, "
            + "where ADDRESS is reachable from the other hosts."
        : $"Correct --listen or --advertise of {node}.";

    /// <summary>A name that nobody knows here is taken for this node's: its own port is what is certain.</summary>
    static bool LeadsTo(string host, IPAddress listening)
    {
        if (IsAny(listening))
        {
            return true;
        }
        try
        {
            return Dns.GetHostAddresses(host).Contains(listening);
        }
        catch (SocketException)
        {
            return true;
        }
    }

    static bool IsOfEveryHost(IPAddress address) => IPAddress.IsLoopback(address) || IsAny(address);

    static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <returns>Null for a name that has to be looked up.</returns>
    static IPAddress? AddressOf(string url)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var told))
        {
            return null;
        }
        var host = told.DnsSafeHost;
        return IPAddress.TryParse(host, out var address) ? address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address
            : host == "localhost" || host.EndsWith(".localhost", StringComparison.Ordinal) ? IPAddress.Loopback
            : null;
    }
}
