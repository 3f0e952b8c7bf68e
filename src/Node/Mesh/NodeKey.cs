using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// The key with which this host authenticates to the others. The private key never leaves the machine; the fingerprint is published on the
/// LUN.
/// </summary>
/// <remarks>Write access to the LUN already implies full trust, so the LUN is the trust anchor, and nothing expires.</remarks>
sealed class NodeKey : IDisposable
{
    readonly string directory;
    volatile X509Certificate2 certificate;
    volatile X509Certificate2? next;

    NodeKey(string directory, X509Certificate2 certificate) => (this.directory, this.certificate) = (directory, certificate);

    /// <summary>A self-signed certificate, regenerated at each start. Peers check only its public key.</summary>
    public X509Certificate2 Certificate => certificate;

    /// <summary>SHA-256 of the key's SubjectPublicKeyInfo, in hexadecimal digits.</summary>
    public string Hash => HashOf(certificate);

    /// <summary>The hash of the next key during a rotation; empty otherwise.</summary>
    public string NextHash => next is { } other ? HashOf(other) : "";

    string OwnFile => Path.Combine(directory, "node.key");

    string NextFile => Path.Combine(directory, "node.next");

    public static string HashOf(X509Certificate2 certificate) => Convert.ToHexString(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));

    /// <param name="state">The node's state directory. The key is stored in <c>identity/node.key</c>.</param>
    /// <param name="machine">The machine id. If it differs from the stored one, as on a clone, a new key is generated.</param>
    /// <exception cref="Refusal">The key cannot be read or created.</exception>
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
                Store(key, file, owner, machine);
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

    /// <summary>Generates the next key without using it yet. It replaces any unused key that an earlier process left.</summary>
    public void Prepare()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        PrivateFile.Write(NextFile, key.ExportPkcs8PrivateKeyPem());
        next = CertificateOf(key);
    }

    /// <summary>Starts using the prepared key.</summary>
    public void Switch()
    {
        File.Move(NextFile, OwnFile, overwrite: true);
        // Do not dispose the old certificate, because connections may still use it.
        (certificate, next) = (next!, null);
    }

    public void Dispose()
    {
        certificate.Dispose();
        next?.Dispose();
    }

    static void Store(ECDsa key, string file, string owner, Guid machine)
    {
        try
        {
            PrivateFile.Write(file, key.ExportPkcs8PrivateKeyPem());
            // Write the owner last, so that the key is generated again after a crash in between.
            PrivateFile.Write(owner, $"{machine:N}\n");
        }
        catch (IOException failed) when (StateDirectory.IsUnwritable(failed))
        {
            // Guests need the node. Each start publishes its key, so this one may exist in memory only.
        }
    }

    static X509Certificate2 CertificateOf(ECDsa key)
    {
        var request = new CertificateRequest("CN=ovirt-spm node", key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(
            new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero), new DateTimeOffset(9999, 1, 1, 0, 0, 0, TimeSpan.Zero));
    }
}
