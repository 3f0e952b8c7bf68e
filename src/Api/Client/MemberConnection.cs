using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Client;

/// <summary>Creates HTTP connections with mutual TLS to the pool's hosts.</summary>
/// <remarks>
/// Addresses keep the <c>http://</c> scheme of the host records. Whether a host uses TLS is also read from the storage, so an attacker on
/// the network cannot force a downgrade. A host behind a proxy has no TLS; it is contacted over plain HTTP only on the same machine, or
/// if this node accepts plain HTTP itself.
/// </remarks>
static class MemberConnection
{
    /// <param name="isOpen">This node accepts plain HTTP from any address.</param>
    public static SocketsHttpHandler CreateHandler(IMembers members, bool isOpen = false) => new()
    {
        // The first handshake can take seconds on a busy host. Requests that a guest waits for have their own, shorter timeout.
        ConnectTimeout = NodeSocket.ReadyLimit, UseProxy = false, AllowAutoRedirect = false,
        // An extend must not pay for a handshake.
        PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan, PooledConnectionLifetime = Timeout.InfiniteTimeSpan,
        ConnectCallback = (asked, stop) => ConnectAsync(members, isOpen, asked.InitialRequestMessage.RequestUri, asked.DnsEndPoint, stop),
    };

    internal static string WhyNoKey(IMembers members, DnsEndPoint host)
    {
        if (members.IsRejoining(host.Host, host.Port))
        {
            return "that host is still joining the pool";
        }
        return members.WithExpired.SpeaksTls(host.Host, host.Port) ? "that host's lease has expired"
            : "that host offers no TLS: it is still joining, or is behind a proxy, which needs --insecure-listen";
    }

    static bool IsExpectedHost(IMembers members, DnsEndPoint host, X509Certificate2? certificate)
    {
        var isExpected = certificate is not null && members.IsAt(host.Host, host.Port, certificate);
        if (!isExpected)
        {
            members.Refuse($"{NodeAddress.Bracketed(host.Host)}:{host.Port}", answers: true);
        }
        return isExpected;
    }

    static async ValueTask<Stream> ConnectAsync(IMembers members, bool isOpen, Uri? request, DnsEndPoint host, CancellationToken stop)
    {
        var mayBePlain = isOpen || request?.Scheme == Uri.UriSchemeHttps;
        await members.DiscoverAsync(host.Host, host.Port);
        var isTls = members.SpeaksTls(host.Host, host.Port);
        if (!isTls && !mayBePlain && !NodeAddress.IsForOwnHostOnly($"http://{NodeAddress.Bracketed(host.Host)}"))
        {
            throw new IOException(WhyNoKey(members, host));
        }
        var stream = await NodeSocket.ConnectMemberAsync(host, stop);
        if (!isTls)
        {
            return stream;
        }
        try
        {
            var tls = new SslStream(stream, leaveInnerStreamOpen: false);
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = DomainPath.ServerNameFor(request, TlsListener.ServerName),
                    ClientCertificateContext = SslStreamCertificateContext.Create(members.Certificate, null, offline: true),
                    CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
                    RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                        IsExpectedHost(members, host, certificate as X509Certificate2),
                },
                stop);
            return tls;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }
}
