using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>A node's advertised address, and checks of where such an address leads.</summary>
/// <param name="url">The address that this node advertises.</param>
/// <param name="listening">The endpoint on which its API listens.</param>
sealed class NodeAddress(string url, IPEndPoint listening)
{
    /// <summary>The default port of a node's API.</summary>
    public const int DefaultPort = 7400;

    public string Url => url;

    /// <summary>
    /// Rewrites an <c>https://</c> address of this node's own port to <c>http://</c>; hosts learn from the storage that it uses TLS.
    /// </summary>
    /// <remarks>If the port or address differs, or the node listens on loopback, a proxy terminates TLS and the address is kept.</remarks>
    public static NodeAddress Of(string? advertised, IPEndPoint listening) => new(
        advertised is null ? $"http://{listening}"
        : Uri.TryCreate(advertised, UriKind.Absolute, out var uri) && uri.Scheme == Uri.UriSchemeHttps && uri.Port == listening.Port
            && !IPAddress.IsLoopback(listening.Address) && LeadsTo(uri.DnsSafeHost, listening.Address)
            ? new UriBuilder(uri) { Scheme = Uri.UriSchemeHttp }.Uri.GetLeftPart(UriPartial.Authority) : advertised,
        listening);

    /// <summary>True for an address that other machines cannot use: loopback, wildcard or IPv6 link-local.</summary>
    public static bool IsForOwnHostOnly(string url) =>
        AddressOf(url) is { } address && (IsLoopbackOrAny(address) || address.IsIPv6LinkLocal);

    /// <summary>Encloses an IPv6 address in brackets, for use in a URL.</summary>
    public static string Bracketed(string host) => host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host;

    /// <summary>True if another node's advertised address, used on this host, leads to this node.</summary>
    public bool IsAnsweredHere(string other)
    {
        if (!Uri.TryCreate(other, UriKind.Absolute, out var uri))
        {
            return false;
        }
        if (Uri.TryCreate(url, UriKind.Absolute, out var own) && own.Authority == uri.Authority)
        {
            return true;
        }
        return uri.Port == listening.Port && AddressOf(other) is { } address && address.AddressFamily == listening.AddressFamily
            && (address.Equals(listening.Address) || MatchesByWildcard(address));

        bool MatchesByWildcard(IPAddress target) =>
            IsLoopbackOrAny(target) && (IsAny(target) || IsAny(listening.Address)) && IsLoopbackOrAny(listening.Address);
    }

    /// <summary>The startup message for an address that other hosts may be unable to reach; null if there is no problem.</summary>
    public string? Explain() =>
        IsForOwnHostOnly(url) ? $"other hosts cannot reach {url}, which is only suitable for a pool on a single machine. "
            + $"Does the pool span several? {Advice("this node", url)}"
        : IPAddress.IsLoopback(listening.Address) ? $"this node advertises {url} but listens on {listening}: "
            + "other hosts can reach it only if this host forwards their connections."
        : null;

    /// <summary>Explains how to fix an advertised address that other hosts cannot use.</summary>
    /// <param name="node">How the message refers to the node: "this node", "the SPM's node".</param>
    public static string Advice(string node, string url) => IsForOwnHostOnly(url)
        ? $"Start {node} with --listen ADDRESS:{(Uri.TryCreate(url, UriKind.Absolute, out var uri) ? uri.Port : 7400)}, "
            + "where ADDRESS is reachable from the other hosts."
        : $"Correct --listen or --advertise of {node}.";

    /// <summary>A name that does not resolve is assumed to be this node's, since the port is known to match.</summary>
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

    static bool IsLoopbackOrAny(IPAddress address) => IPAddress.IsLoopback(address) || IsAny(address);

    static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <returns>Null for an invalid URL, or a name that needs a DNS lookup.</returns>
    static IPAddress? AddressOf(string url)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri))
        {
            return null;
        }
        var host = uri.DnsSafeHost;
        return IPAddress.TryParse(host, out var address) ? address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address
            : host == "localhost" || host.EndsWith(".localhost", StringComparison.Ordinal) ? IPAddress.Loopback
            : null;
    }
}
