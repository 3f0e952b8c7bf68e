using System.Net.Security;

namespace OvirtSpm.Api.Http;

/// <summary>The server certificates and the token validation for remote clients.</summary>
interface IRemoteAuth
{
    /// <summary>
    /// The certificate for browsers and generic clients: the administrator's own, or one signed by the pool's CA. Null until either exists.
    /// </summary>
    SslStreamCertificateContext? WebCertificate { get; }

    /// <summary>The certificate signed by the pool's CA, for clients that pin the CA. Null until this host has the CA key.</summary>
    SslStreamCertificateContext? PoolCertificate { get; }

    /// <summary>The CA's private key, for other hosts of the pool; null if this host does not have it.</summary>
    string? Key { get; }

    /// <returns>Null if the token is not valid for this pool, has expired or was revoked.</returns>
    ValueTask<Caller?> FindAsync(AccessToken token);

    /// <summary>On the SPM: replaces the CA, for use when its key may be compromised.</summary>
    /// <exception cref="Refusal">The CA was not replaced.</exception>
    Task<AuthorityReply> RenewAsync();
}
