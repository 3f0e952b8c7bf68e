namespace OvirtSpm.Api.Client;

/// <summary>Nodes as somebody asks them who may have a token: without one as ever, with one over HTTPS.</summary>
static class TokenClient
{
    /// <summary>As the person or program that started this one: with one token, or one for each of several pools.</summary>
    public static NodeClient OfUser(string url, TimeSpan? timeout = null, SpmSilence? spm = null) =>
        Of(url, Environment.GetEnvironmentVariable("SPM_TOKEN"), timeout, spm, isStrange: false, "SPM_TOKEN");

    /// <param name="isStrange">As in <see cref="NodeClient"/>.</param>
    /// <param name="source">Where the token comes from, for people.</param>
    /// <exception cref="Refusal">What should be a token is none.</exception>
    public static NodeClient Of(string url, string? given, TimeSpan? timeout, SpmSilence? spm, bool isStrange, string source)
    {
        var tokens = (given ?? "").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Select(text => AccessToken.Parse(text) ?? throw Refusal.Invalid(
            text.StartsWith(AccessToken.Kind + ".", StringComparison.Ordinal)
                ? $"{source} is not a complete token: part of it is missing or was altered."
                : $"{source} is not a token: {AccessToken.Kind}.… is expected, as printed by 'spm access add'.")).ToList();
        if (tokens.Count == 0 || !Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme == LocalSocket.Scheme)
        {
            return new NodeClient(url, timeout, spm: spm, isStrange: isStrange) { WaitsForFailover = !isStrange };
        }
        // What hosts and people note down begins with http://. One port answers both; on that of the web no node does.
        var port = address.Scheme == Uri.UriSchemeHttp && address.IsDefaultPort ? NodeAddress.UsualPort : address.Port;
        var there = new UriBuilder(address) { Scheme = Uri.UriSchemeHttps, Port = port };
        var connection = new TokenConnection(tokens, NodeAddress.IsForOwnHostOnly(url))
        {
            // The token for a move is the source domain's own, which only its node knows.
            ServerName = DomainPath.ServerNameFor(isStrange ? address : null, TlsListener.PoolName),
        };
        return new NodeClient(DomainPath.NodeOf(there.Uri), timeout, connection, spm, isStrange) { WaitsForFailover = !isStrange };
    }
}
