using System.Security.Cryptography;
using System.Text;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Who this node is.</summary>
/// <param name="HostId">1 to 250.</param>
/// <param name="Name">For people.</param>
/// <param name="StateDirectory">Where it keeps what must survive its process.</param>
/// <param name="Url">Where its API answers; empty when nowhere.</param>
public sealed record HostIdentity(int HostId, string Name, string StateDirectory, Guid MachineId, Guid BootId, string Url, string Build)
{
    /// <summary>R30: the name under which the host id is held; it tells two holders of one id apart, so it must not repeat.</summary>
    /// <remarks>A cloned machine has another machine id or another state directory; a twin process is caught by R7's lock. At most 48 bytes.</remarks>
    public string LeaseName
    {
        get
        {
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{MachineId}\n{Name}\n{StateDirectory}"));
            var readable = new string([.. Name.Where(IsReadable).Take(ReadableChars)]);
            return $"{readable}.{Convert.ToHexStringLower(hash.AsSpan(0, HashBytes))}";
        }
    }

    /// <summary>Only this program holds host ids under such names.</summary>
    /// <remarks>
    /// sanlock's own is a uuid of 36 characters, a dot, and the machine's name; VDSM has sanlock use the uuid alone. Neither fits: what stands
    /// before our last dot is shorter than a uuid.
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
