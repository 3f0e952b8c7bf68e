namespace OvirtSpm.Api.Client;

/// <summary>Opens a client with the rights of one user, such as <see cref="TokenClient.OfUser"/> for the user of a command.</summary>
/// <param name="timeout">The longest wait for one reply.</param>
delegate NodeClient ConnectNode(string url, TimeSpan? timeout = null, SpmSilence? spm = null);

/// <summary>Creates node clients that use HTTPS and a token if one is given, and the unchanged address otherwise.</summary>
static class TokenClient
{
    /// <summary>Authenticates with <c>SPM_TOKEN</c>, which may contain one token for each of several pools.</summary>
    public static NodeClient OfUser(string url, TimeSpan? timeout = null, SpmSilence? spm = null) =>
        Of(url, Environment.GetEnvironmentVariable("SPM_TOKEN"), timeout, spm, isForeign: false, "SPM_TOKEN");

    /// <param name="isForeign">The node belongs to another pool, so its redirects are not followed.</param>
    /// <param name="source">The origin of the token, for error messages.</param>
    /// <param name="isForOther">
    /// This process acts for another user. If that user's token does not fit, a node on this machine must not see this process's user.
    /// </param>
    /// <exception cref="Refusal">A token is malformed.</exception>
    public static NodeClient Of(
        string url, string? given, TimeSpan? timeout, SpmSilence? spm, bool isForeign, string source, bool isForOther = false)
    {
        var tokens = (given ?? "").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Select(text => AccessToken.Parse(text) ?? throw Refusal.Invalid(
            text.StartsWith(AccessToken.Kind + ".", StringComparison.Ordinal)
                ? $"{source} is not a complete token: part of it is missing or was altered."
                : $"{source} is not a token: {AccessToken.Kind}.… is expected, as printed by 'spm access add'.")).ToList();
        var isRemote = !isForeign && !url.StartsWith($"{LocalSocket.Scheme}:", StringComparison.Ordinal)
            && !NodeAddress.IsForOwnHostOnly(url);
        if (tokens.Count == 0 || !Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme == LocalSocket.Scheme)
        {
            return new NodeClient(url, timeout, spm: spm, isForeign: isForeign)
            {
                WaitsForFailover = !isForeign, ComparesRelease = isRemote,
            };
        }
        // Addresses are usually written with http://, and the same port serves HTTPS. No node listens on port 80, so use the default API
        // port.
        var port = address.Scheme == Uri.UriSchemeHttp && address.IsDefaultPort ? NodeAddress.DefaultPort : address.Port;
        var there = new UriBuilder(address) { Scheme = Uri.UriSchemeHttps, Port = port };
        var connection = new TokenConnection(tokens, !isForOther && NodeAddress.IsForOwnHostOnly(url))
        {
            // The token for a move is the source domain's own, which only its node knows.
            ServerName = DomainPath.ServerNameFor(isForeign ? address : null, TlsListener.PoolName),
        };
        return new NodeClient(DomainPath.NodeOf(there.Uri), timeout, connection, spm, isForeign)
        {
            WaitsForFailover = !isForeign, ComparesRelease = isRemote,
        };
    }
}
