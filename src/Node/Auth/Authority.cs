using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Node.Auth;

/// <summary>
/// The pool's CA and its private key. It signs the hosts' server certificates, so clients trust one file for all current and future hosts.
/// </summary>
/// <remarks>Hosts do not use the CA to authenticate each other, because every former host knows its key.</remarks>
sealed class Authority : IDisposable
{
    /// <summary>How long a server certificate stays valid after it is issued.</summary>
    static readonly TimeSpan Validity = TimeSpan.FromDays(397);

    /// <summary>Certificates are backdated, so that they can be issued and accepted with a clock that was reset.</summary>
    static readonly DateTimeOffset begin = DateTimeOffset.UnixEpoch;

    readonly ECDsa key;
    readonly X509Certificate2 certificate;

    Authority(ECDsa key, X509Certificate2 certificate) => (this.key, this.certificate, Pin) = (key, certificate, AccessToken.PinOf(certificate));

    /// <inheritdoc cref="AccessToken.Pin"/>
    public string Pin { get; }

    /// <summary>Whether the CA certificate has the key usage extension, which earlier releases omitted.</summary>
    public bool HasKeyUsage => certificate.Extensions.OfType<X509KeyUsageExtension>().Any();

    public byte[] Certificate => certificate.RawData;

    public string Key => key.ExportPkcs8PrivateKeyPem();

    public AuthorityReply Reply => new(certificate.ExportCertificatePem() + "\n", Pin);

    /// <param name="former">An existing private key to reuse; null generates a new one.</param>
    public static Authority Create(Guid pool, string? former = null)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        if (former is not null)
        {
            key.ImportFromPem(former);
        }
        var request = new CertificateRequest($"CN=ovirt-spm pool {pool}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true));
        // RFC 5280, 4.2.1.3: strict clients, such as Python 3.13, reject a CA without the key usage extension.
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return new Authority(key, request.CreateSelfSigned(begin, new DateTimeOffset(9999, 1, 1, 0, 0, 0, TimeSpan.Zero)));
    }

    /// <returns>Null if the private key is unreadable or does not match the certificate.</returns>
    public static Authority? Of(string pem, byte[] certificate)
    {
        var (key, shown) = (ECDsa.Create(), X509CertificateLoader.LoadCertificate(certificate));
        try
        {
            key.ImportFromPem(pem);
            if (key.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(shown.PublicKey.ExportSubjectPublicKeyInfo()))
            {
                return new Authority(key, shown);
            }
        }
        catch (Exception bad) when (bad is ArgumentException or CryptographicException)
        {
            // Treat an unreadable key like one that does not match.
        }
        key.Dispose();
        shown.Dispose();
        return null;
    }

    /// <summary>Issues a server certificate for this host. The chain omits the CA, which clients already have.</summary>
    /// <param name="names">Names and addresses of the host.</param>
    public SslStreamCertificateContext Sign(IReadOnlyCollection<string> names, DateTimeOffset now)
    {
        using var own = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=ovirt-spm host", own, HashAlgorithmName.SHA256);
        var called = new SubjectAlternativeNameBuilder();
        foreach (var name in names)
        {
            if (IPAddress.TryParse(name, out var address))
            {
                called.AddIpAddress(address);
            }
            else if (Uri.CheckHostName(name) == UriHostNameType.Dns)
            {
                called.AddDnsName(name);
            }
        }
        request.CertificateExtensions.Add(called.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(certificate, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        using var signed = request.Create(
            certificate.SubjectName, X509SignatureGenerator.CreateForECDsa(key), begin, now + Validity, RandomNumberGenerator.GetBytes(16));
        return SslStreamCertificateContext.Create(signed.CopyWithPrivateKey(own), null, offline: true);
    }

    public void Dispose()
    {
        key.Dispose();
        certificate.Dispose();
    }
}
