using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Mesh;

/// <summary>By what the other hosts know this one: a key that never leaves the machine; its hash stands on the LUN.</summary>
/// <remarks>Whoever writes the LUN is a member of the pool already, so the LUN carries the trust, and nothing expires.</remarks>
sealed class NodeKey : IDisposable
{
    readonly string directory;
    volatile X509Certificate2 certificate;
    volatile X509Certificate2? next;

    NodeKey(string directory, X509Certificate2 certificate) => (this.directory, this.certificate) = (directory, certificate);

    /// <summary>Made anew around the key at each start: of all that stands in it only the key counts.</summary>
    public X509Certificate2 Certificate => certificate;

    /// <summary>SHA-256 of the key's SubjectPublicKeyInfo, in hexadecimal digits.</summary>
    public string Hash => HashOf(certificate);

    /// <summary>The same of the key that this host will show; empty when it keeps its key.</summary>
    public string NextHash => next is { } other ? HashOf(other) : "";

    string OwnFile => Path.Combine(directory, "node.key");

    string NextFile => Path.Combine(directory, "node.next");

    public static string HashOf(X509Certificate2 certificate) => Convert.ToHexString(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));

    /// <param name="state">The node's own directory; the key lies in <c>identity/node.key</c>.</param>
    /// <param name="machine">Whose key it is: a cloned machine makes one of its own.</param>
    /// <exception cref="Refusal">The key can neither be read nor made.</exception>
    public static NodeKey Open(string state, Guid machine)
    {
        var directory = Path.Combine(state, "identity");
        var (file, owner) = (Path.Combine(directory, "node.key"), Path.Combine(directory, "machine"));
        try
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            if (File.Exists(file) && File.Exists(owner) && File.ReadAllText(owner).Trim() == $"{machine:N}")
            {
                key.ImportFromPem(File.ReadAllText(file));
            }
            else
            {
                PrivateFile.Write(file, key.ExportPkcs8PrivateKeyPem());
                // Last: a key without its owner is made again.
                PrivateFile.Write(owner, $"{machine:N}\n");
            }
            return new NodeKey(directory, CertificateOf(key));
        }
        catch (Exception bad) when (bad is ArgumentException or CryptographicException)
        {
            throw Refusal.Damaged($"{file} is not a private key: {bad.Message} Remove it, and this node creates a new one.");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Unavailable($"this node's key cannot be stored in {directory}: {failed.Message}");
        }
    }

    /// <summary>Makes another key, which is not shown yet. One that a former process made and never showed is forgotten.</summary>
    public void Prepare()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        PrivateFile.Write(NextFile, key.ExportPkcs8PrivateKeyPem());
        next = CertificateOf(key);
    }

    /// <summary>From now on this host shows the other key.</summary>
    public void Switch()
    {
        File.Move(NextFile, OwnFile, overwrite: true);
        // Connections may still use the former one: it is not disposed of.
        (certificate, next) = (next!, null);
    }

    public void Dispose()
    {
        certificate.Dispose();
        next?.Dispose();
    }

    static X509Certificate2 CertificateOf(ECDsa key)
    {
        var request = new CertificateRequest("CN=ovirt-spm node", key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(
            new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero), new DateTimeOffset(9999, 1, 1, 0, 0, 0, TimeSpan.Zero));
    }
}
