using System.Net.Security;

namespace OvirtSpm.Api.Http;

/// <summary>People and programs on other machines: what this host shows them, and what they show it.</summary>
interface IRemoteAuth
{
    /// <summary>For browsers and other programs: the administrator's own certificate, or what the pool's authority signed. Null as long as there is neither.</summary>
    SslStreamCertificateContext? Shown { get; }

    /// <summary>For whoever knows the authority: signed by it. Null as long as this host does not have its key.</summary>
    SslStreamCertificateContext? Signed { get; }

    /// <summary>The authority's key, for hosts of the pool; null where it is not known.</summary>
    string? Key { get; }

    /// <returns>Null when the token is none of this pool, or not any more.</returns>
    ValueTask<Caller?> FindAsync(AccessToken token);

    /// <summary>Asked of the SPM: a new authority, for the case that somebody may have the key.</summary>
    /// <exception cref="Refusal">It was not made.</exception>
    Task<AuthorityReply> RenewAsync();
}
