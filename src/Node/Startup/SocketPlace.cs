using System.Security.Cryptography;
using System.Text;
using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Node.Startup;

/// <summary>The paths of a node's volume and API sockets. They stay the same across restarts, because guests reconnect to them.</summary>
static class SocketPlace
{
    /// <summary>Contains the state directories of the domains that <c>spm domain attach</c> has set up.</summary>
    public const string AttachedStates = NodeOptions.DefaultState + "/domains";

    const string Default = "/run/spm";

    /// <summary>The length of the suffix <c>/UUID.sock.new</c>.</summary>
    const int NameBytes = 1 + 36 + 5 + 4;

    /// <exception cref="Refusal">The configured directory is too long for a socket path.</exception>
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
        var usual = Path.Combine(IsPackaged(options.State) ? Default : Path.Combine(options.State, "run"), $"{domain}");
        return Fits(usual) ? usual : Path.Combine(Default, ShortNameOf(usual));
    }

    /// <summary>The directory of the disks' paths: next to the socket directory, or in an attached domain's state directory.</summary>
    /// <remarks>Each domain needs its own: a template can have the same UUID in several.</remarks>
    public static string OfDisks(string sockets, string state) => IsAttached(state) ? Path.Combine(state, "disks") : Path.GetFullPath(
        Guid.TryParse(Path.GetFileName(sockets), out _) ? Path.Combine(Path.GetDirectoryName(sockets)!, "disks") : $"{sockets}.disks");

    /// <summary>The API socket for local clients. It depends only on the state directory, which is unique to the node.</summary>
    public static string OfApi(string state) => Named("api.sock", state);

    /// <summary>Where the host's gateway reaches the node.</summary>
    public static string OfGateway(string state) => Named("gateway.sock", state);

    static string Named(string name, string state)
    {
        var usual = Path.Combine(
            state == NodeOptions.DefaultState ? Default
            : IsAttached(state) ? Path.Combine(Default, "domains", Path.GetFileName(state)) : Path.Combine(state, "run"),
            name);
        return Encoding.UTF8.GetByteCount(usual + ".new") <= NbdServer.PathBytesMax
            ? usual : Path.Combine(Default, $"{ShortNameOf(usual)}.{name}");
    }

    /// <summary>Whether a state directory belongs to one of the host's services, which libvirt's hook uses.</summary>
    public static bool IsPackaged(string state) => state == NodeOptions.DefaultState || IsAttached(state);

    static bool IsAttached(string state) => Path.GetDirectoryName(state) == AttachedStates;

    static bool Fits(string directory) => Encoding.UTF8.GetByteCount(directory) + NameBytes <= NbdServer.PathBytesMax;

    /// <summary>Hashes the long path. It contains the state directory, so the result is unique for each node on a machine.</summary>
    static string ShortNameOf(string usual) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(usual)).AsSpan(0, 12));
}
