using System.Security.Cryptography;
using System.Text;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>The identity of a node or an offline command.</summary>
/// <param name="HostId">1 to 250.</param>
/// <param name="Name">The display name.</param>
/// <param name="StateDirectory">The directory for state that must survive a restart.</param>
/// <param name="Url">The advertised API address; empty if there is none.</param>
public sealed record HostIdentity(int HostId, string Name, string StateDirectory, Guid MachineId, Guid BootId, string Url, string Build)
{
    /// <summary>R36: whether this process can be an interim SPM. An offline command, which has no address, cannot.</summary>
    public bool SparesDeposed { get; init; } = Url.Length > 0;

    /// <summary>Whether other machines must use TLS to reach this node. An offline command assumes the default.</summary>
    public bool RequiresTls { get; init; } = true;

    /// <summary>A node's address for a message. The nodes of a pool are taken to agree on TLS.</summary>
    public string Show(string url) => ShownAddress.Of(url, RequiresTls);

    /// <summary>
    /// R30: the name under which the host id is held. It must be unique, because it distinguishes two claimants of one id.
    /// </summary>
    /// <remarks>
    /// A cloned machine needs a different machine id, name or state directory. The lock of R7 catches a duplicate process. The name has at
    /// most 48 bytes.
    /// </remarks>
    public string LeaseName
    {
        get
        {
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{MachineId}\n{Name}\n{StateDirectory}"));
            var readable = new string([.. Name.Where(IsReadable).Take(ReadableChars)]);
            return $"{readable}.{Convert.ToHexStringLower(hash.AsSpan(0, HashBytes))}";
        }
    }

    /// <summary>True if a name has the format of <see cref="LeaseName"/>, which only ovirt-spm uses.</summary>
    /// <remarks>
    /// sanlock's default is a 36-character UUID, a dot and the host name, and VDSM uses the UUID alone. Neither matches, because here the
    /// part before the last dot is shorter than a UUID.
    /// </remarks>
    public static bool IsLeaseName(string name)
    {
        var dot = name.LastIndexOf('.');
        return dot is >= 0 and <= ReadableChars && name.Length - dot - 1 == 2 * HashBytes
            && name[..dot].All(IsReadable) && name[(dot + 1)..].All(char.IsAsciiHexDigitLower);
    }

    const int ReadableChars = 31, HashBytes = 8;

    static bool IsReadable(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_';

    public MapOwner MapOwner => new(MachineId, BootId);
}
