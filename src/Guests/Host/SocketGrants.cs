using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>G11: lets a libvirt guest connect to sockets that its XML does not name yet, until this object is disposed.</summary>
/// <remarks>
/// A grant is the file <c>SOCKET.GUEST-UUID.grant</c>, because the target of a move is served by another node. It has the granting
/// process, so that it ends with a node that is killed.
/// </remarks>
/// <param name="guest">The libvirt domain; null for a guest of another manager, which needs no grant.</param>
sealed class SocketGrants(Guid? guest) : IDisposable
{
    readonly List<string> files = [];

    public static bool Exists(string socket, Guid guest)
    {
        try
        {
            return ProcessIdentity.TryParse(File.ReadAllText(FileOf(socket, guest))) is { IsAlive: true };
        }
        catch (IOException)
        {
            return false;
        }
    }

    public void Add(DiskLayer layer)
    {
        if (guest is { } domain && layer.IsSocket)
        {
            var file = FileOf(layer.Path, domain);
            File.WriteAllText(file, $"{ProcessIdentity.Own}");
            files.Add(file);
        }
    }

    public void Dispose() => files.ForEach(File.Delete);

    static string FileOf(string socket, Guid guest) => $"{socket}.{guest}.grant";
}
