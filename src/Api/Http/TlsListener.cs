using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace OvirtSpm.Api.Http;

/// <summary>Serves TLS and plain HTTP on one port, distinguished by the first byte, so that firewalls need no second port.</summary>
static class TlsListener
{
    /// <summary>
    /// The TLS server name that hosts use. Only this name requires a client certificate, so browsers never prompt for one.
    /// </summary>
    public const string ServerName = "member.spm.invalid";

    /// <summary>The TLS server name that commands with a token use. They verify the pool's CA, not the host name.</summary>
    public const string PoolName = "pool.spm.invalid";

    /// <summary>A TLS connection begins with a record of this type.</summary>
    const byte Handshake = 0x16;

    static readonly TimeSpan FirstByteLimit = TimeSpan.FromSeconds(30);

    /// <param name="auth">Has the certificate for clients that request any other name.</param>
    /// <param name="members">Null for a gateway, which is no member of a domain.</param>
    /// <param name="divert">Gets each TLS connection before the handshake.</param>
    public static void Open(
        ListenOptions listener, IMembers? members, IRemoteAuth? auth, Func<ConnectionDelegate, ConnectionDelegate>? divert = null)
    {
        SslStreamCertificateContext? shown = null;
        listener.Protocols = HttpProtocols.Http1;
        ConnectionDelegate plain = _ => Task.CompletedTask;
        listener.Use(next => async connection =>
        {
            if (await IsTlsAsync(connection) is { } isTls)
            {
                await (isTls ? next : plain)(connection);
            }
        });
        listener.Use(divert ?? (next => next));
        listener.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = asked => ValueTask.FromResult(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = DomainPath.WithoutDomain(asked.ClientHelloInfo.ServerName) switch
                {
                    ServerName => null,
                    PoolName => auth?.PoolCertificate,
                    _ => auth?.WebCertificate,
                } ?? Own(),
                ClientCertificateRequired = DomainPath.WithoutDomain(asked.ClientHelloInfo.ServerName) == ServerName,
                CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
                // Only the key is checked, so that neither clock skew nor a CA problem can disconnect the hosts. The check is below, where
                // the lookup can wait for the storage.
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            }),
        });
        listener.Use(next => async connection =>
        {
            var tls = connection.Features.GetRequiredFeature<ISslStreamFeature>().SslStream;
            if (DomainPath.WithoutDomain(tls.TargetHostName) != ServerName
                || tls.RemoteCertificate is X509Certificate2 key && members is not null && await members.FindAsync(key) is not null)
            {
                await next(connection);
            }
            else
            {
                members?.Refuse((connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "the gateway", answers: false);
            }
        });

        SslStreamCertificateContext Own()
        {
            var (key, last) = (members?.Certificate ?? throw new AuthenticationException("there is no certificate yet"), shown);
            return last?.TargetCertificate == key ? last : shown = SslStreamCertificateContext.Create(key, null, offline: true);
        }

        // Plain connections enter the pipeline here, after the TLS stages.
        listener.Use(next => plain = next);
    }

    /// <returns>Null if no byte arrives before the timeout or shutdown. Browsers open connections that they may never use.</returns>
    static async Task<bool?> IsTlsAsync(ConnectionContext connection)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(
            connection.ConnectionClosed, connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default);
        timeout.CancelAfter(FirstByteLimit);
        System.IO.Pipelines.ReadResult read;
        try
        {
            read = await connection.Transport.Input.ReadAsync(timeout.Token);
        }
        catch (Exception silent) when (silent is OperationCanceledException or IOException)
        {
            return null;
        }
        var isTls = !read.Buffer.IsEmpty && read.Buffer.FirstSpan[0] == Handshake;
        connection.Transport.Input.AdvanceTo(read.Buffer.Start);
        return isTls;
    }
}
