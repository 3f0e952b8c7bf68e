using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Node.Auth;

/// <summary>A certificate that the administrator has from elsewhere, shown to people instead of the pool's own. Read again when its file changes.</summary>
/// <param name="path">PEM: the certificate, and those between it and its root.</param>
/// <param name="key">PEM.</param>
sealed class OwnCertificate(string path, string key)
{
    (DateTime Changed, SslStreamCertificateContext Context)? read;

    /// <exception cref="Refusal">It cannot be read, and never was.</exception>
    public SslStreamCertificateContext Context
    {
        get
        {
            try
            {
                // A moment in which only one of the two is new ends with the old pair.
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
