using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using OvirtSpm.Coordination;

namespace OvirtSpm.Api.Client;

/// <summary>
/// An HTTPS connection that authenticates with a token. The secret is sent only after the server has proven that it belongs to the token's
/// pool.
/// </summary>
/// <remarks>
/// A token pins the pool's CA by the hash of its key. The client first fetches the CA certificate over a connection that is not yet
/// trusted. All connections must then have a certificate signed by that CA. Host names and validity periods are not checked, so tunnels
/// work too.
/// </remarks>
sealed class TokenConnection : DelegatingHandler
{
    const string AuthorityPath = "/v1/authority";

    readonly IReadOnlyList<AccessToken> tokens;
    readonly bool isHere;
    readonly SemaphoreSlim one = new(1);
    readonly List<X509Certificate2> unproven = [];
    volatile X509Certificate2? authority;
    AccessToken? mine;
    volatile bool isKnown;

    /// <param name="tokens">Tokens for one or more pools. A node receives only the token of its own pool.</param>
    /// <param name="isHere">The node is on this machine, and can identify local users without a token.</param>
    public TokenConnection(IReadOnlyList<AccessToken> tokens, bool isHere = false)
    {
        (this.tokens, this.isHere) = (tokens, isHere);
        InnerHandler = new SocketsHttpHandler
        {
            ConnectTimeout = NodeSocket.ReadyLimit, UseProxy = false, AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.FromMinutes(2),
            ConnectCallback = (asked, stop) => NodeSocket.ConnectAsync(asked.DnsEndPoint, stop),
            SslOptions = new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    certificate is X509Certificate2 key && AcceptCertificate(key),
            },
        };
    }

    public string ServerName { get; init; } = TlsListener.PoolName;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!isKnown)
        {
            using var turn = await one.EnterAsync(cancellationToken);
            mine = isKnown ? mine : await VerifyPoolAsync(new Uri(request.RequestUri!, AuthorityPath), cancellationToken);
            isKnown = true;
        }
        request.Headers.Host = ServerName;
        request.Headers.Authorization = mine is null ? null : new AuthenticationHeaderValue("Bearer", mine.Reveal());
        return await base.SendAsync(request, cancellationToken);
    }

    /// <returns>The pool's token; null if there is none and the node is on this machine.</returns>
    async Task<AccessToken?> VerifyPoolAsync(Uri address, CancellationToken stop)
    {
        var node = address.GetLeftPart(UriPartial.Authority);
        // HttpClient also uses the Host header as the TLS server name.
        using var request = new HttpRequestMessage(HttpMethod.Get, address) { Headers = { Host = ServerName } };
        using var response = await base.SendAsync(request, stop);
        if (!response.IsSuccessStatusCode || await ReadAsync(response) is not { } named)
        {
            throw Refusal.Unavailable($"{node} does not identify its pool, so no token was sent. "
                + "A node that has just started needs a few seconds.");
        }
        var pin = AccessToken.PinOf(named);
        var fitting = tokens.FirstOrDefault(token => token.Pin == pin);
        if (fitting is null && !isHere)
        {
            throw new Refusal(RefusalCode.Denied, $"SPM_TOKEN has no token for the pool of {node}, so nothing was sent. "
                + $"Tokens of that pool begin with {AccessToken.Kind}.{pin}; 'spm access list' on one of its hosts shows them.");
        }
        authority = named;
        return unproven.TrueForAll(IsSigned) ? fitting
            : throw new Refusal(RefusalCode.Denied, $"the server at {node} did not authenticate as a host of the pool, "
                + "so no token was sent. A node that is joining needs a few seconds; otherwise, something intercepts the connection.");
    }

    static async Task<X509Certificate2?> ReadAsync(HttpResponseMessage response)
    {
        try
        {
            return await response.Content.ReadFromJsonAsync(GeneratedJson.Of<AuthorityReply>()) is { Certificate.Length: > 0 } reply
                ? X509Certificate2.CreateFromPem(reply.Certificate) : null;
        }
        catch (Exception other) when (other is JsonException or CryptographicException)
        {
            return null;
        }
    }

    bool AcceptCertificate(X509Certificate2 certificate)
    {
        if (authority is not null)
        {
            return IsSigned(certificate);
        }
        unproven.Add(X509CertificateLoader.LoadCertificate(certificate.RawData));
        return true;
    }

    bool IsSigned(X509Certificate2 certificate)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.Add(authority!);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return chain.Build(certificate);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            one.Dispose();
        }
        base.Dispose(disposing);
    }
}
