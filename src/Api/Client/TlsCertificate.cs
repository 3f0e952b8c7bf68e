using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Client;

/// <summary>Certificates with their keys, as TLS takes them.</summary>
static class TlsCertificate
{
    /// <summary>As it was made or read, .NET's TLS cannot use its key on every system.</summary>
    public static X509Certificate2 Of(X509Certificate2 made) => X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
}
