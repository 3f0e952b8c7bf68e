using OvirtSpm.Api.Http;

namespace OvirtSpm.Terminal;

/// <summary>Parses a node address: <c>http://host1:7400</c>, <c>host1:7400</c> or <c>host1</c>.</summary>
static class TypedAddress
{
    /// <returns>A URL. An address without a scheme gets http and, unless it has a port, the default port.</returns>
    /// <exception cref="Refusal">The address is invalid.</exception>
    public static string Parse(string typed)
    {
        if (typed.StartsWith(LocalSocket.AddressOf("/"), StringComparison.Ordinal))
        {
            return typed;
        }
        var hasScheme = typed.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? typed : "http://" + typed, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https") || address.Host.Length == 0)
        {
            throw Refusal.Invalid(
                $"'{typed}' is not the address of a node: expected HOST:PORT or http://HOST:PORT, e.g. "
                + $"192.0.2.1:{NodeAddress.DefaultPort}.");
        }
        return hasScheme ? typed
            : DomainPath.NodeOf(new UriBuilder(address) { Port = HasPort(typed) ? address.Port : NodeAddress.DefaultPort }.Uri);
    }

    /// <summary>Checks the text itself, because a parsed URI does not distinguish an explicit port 80 from none.</summary>
    static bool HasPort(string typed) => typed.Split('/')[0] is var authority && authority.LastIndexOf(':') > authority.LastIndexOf(']');
}
