using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Node.Auth;

/// <summary>
/// A server certificate supplied by the administrator, used instead of the pool's own. It is reloaded when its files change.
/// </summary>
/// <param name="path">The PEM file with the certificate and any intermediates.</param>
/// <param name="key">The PEM file with the private key.</param>
sealed class OwnCertificate(string path, string key)
{
    (DateTime Changed, SslStreamCertificateContext Context)? read;

    /// <exception cref="Refusal">The files cannot be loaded, and no earlier version is cached.</exception>
    public SslStreamCertificateContext Context
    {
        get
        {
            try
            {
                // While only one of the two files has been replaced, loading fails and the old pair stays in use.
                if (Changed() is var changed && read?.Changed != changed)
                {
                    read = (changed, Read());
                }
            }
            catch (Exception bad) when (bad is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
            {
                return read?.Context ?? throw Refusal.Invalid($"the certificate {path} with the key {key} cannot be used: {bad.Message} Correct --tls-certificate and --tls-key, or leave both out.");
            }
            return read.Value.Context;
        }
    }

    DateTime Changed() => new[] { path, key }.Max(File.GetLastWriteTimeUtc);

    SslStreamCertificateContext Read()
    {
        var made = X509Certificate2.CreateFromPemFile(path, key);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPemFile(path);
        return SslStreamCertificateContext.Create(made, chain, offline: true);
    }
}
