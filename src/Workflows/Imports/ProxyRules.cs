using System.Net;

namespace OvirtSpm.Workflows.Imports;

/// <summary>
/// Adds the forms of <c>no_proxy</c> that curl accepts and .NET does not: <c>*</c>, networks, and domain suffixes without a leading dot.
/// </summary>
sealed class ProxyRules(IWebProxy proxy, string noProxy) : IWebProxy
{
    public static ProxyRules FromEnvironment { get; } = new(HttpClient.DefaultProxy,
        Environment.GetEnvironmentVariable("no_proxy") ?? Environment.GetEnvironmentVariable("NO_PROXY") ?? "");

    public ICredentials? Credentials { get; set; } = proxy.Credentials;

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : proxy.GetProxy(destination);

    public bool IsBypassed(Uri host) =>
        proxy.IsBypassed(host) || noProxy.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries).Any(entry => Matches(entry, host));

    static bool Matches(string entry, Uri target)
    {
        var (host, port) = (target.IdnHost.TrimEnd('.'), $":{target.Port}");
        entry = entry.EndsWith(port, StringComparison.Ordinal) ? entry[..^port.Length] : entry;
        return entry == "*" || (!IPAddress.TryParse(host, out var address)
            ? $".{host}".EndsWith($".{entry.TrimStart('*').Trim('.')}", StringComparison.OrdinalIgnoreCase)
            : IPNetwork.TryParse(entry, out var network) ? network.Contains(address) : entry.Trim('[', ']') == host);
    }
}
