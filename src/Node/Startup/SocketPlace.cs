using System.Security.Cryptography;
using System.Text;
using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Node.Startup;

/// <summary>Where a node has its sockets: those of its active volumes, and its own. It finds the same place after a restart, since guests come back there.</summary>
static class SocketPlace
{
    const string Default = "/run/spm";

    /// <summary><c>/</c>, a uuid, <c>.sock</c> and <c>.new</c> follow.</summary>
    const int NameBytes = 1 + 36 + 5 + 4;

    /// <exception cref="Refusal">The directory that was asked for leaves no room for a socket's name.</exception>
    public static string Of(NodeOptions options, Guid domain)
    {
        if (options.RunDirectory is { } chosen)
        {
            var asked = Path.Combine(chosen, $"{domain}");
            return Fits(asked) ? asked : throw Refusal.Invalid(
                $"'runDirectory' is {Encoding.UTF8.GetByteCount(chosen)} bytes long, but the limit is "
                + $"{NbdServer.PathBytesMax - NameBytes - 37}: a socket path is limited to {NbdServer.PathBytesMax} bytes, and two UUIDs "
                + "are appended. Choose a shorter path.");
        }
        var usual = Path.Combine(options.State == NodeOptions.DefaultState ? Default : Path.Combine(options.State, "run"), $"{domain}");
        return Fits(usual) ? usual : Path.Combine(Default, ShortNameOf(usual));
    }

    /// <summary>The directory of the disks' paths, beside that of the sockets.</summary>
    public static string OfDisks(string sockets) => Path.GetFullPath(
        Guid.TryParse(Path.GetFileName(sockets), out _) ? Path.Combine(Path.GetDirectoryName(sockets)!, "disks") : $"{sockets}.disks");

    /// <summary>Where the API answers this host's own programs. By the state directory alone, which no other node has.</summary>
    public static string OfApi(string state)
    {
        const string Name = "api.sock";
        var usual = Path.Combine(state == NodeOptions.DefaultState ? Default : Path.Combine(state, "run"), Name);
        return Encoding.UTF8.GetByteCount(usual + ".new") <= NbdServer.PathBytesMax ? usual : Path.Combine(Default, $"{ShortNameOf(usual)}.{Name}");
    }

    static bool Fits(string directory) => Encoding.UTF8.GetByteCount(directory) + NameBytes <= NbdServer.PathBytesMax;

    /// <summary>Two nodes of one machine differ in their state directories.</summary>
    static string ShortNameOf(string usual) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(usual)).AsSpan(0, 12));
}
