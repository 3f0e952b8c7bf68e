using System.Net.Sockets;

namespace OvirtSpm.Api.Http;

/// <summary>Finds out who is at the other end of a connection.</summary>
interface ICallers
{
    /// <returns>Null if the peer cannot currently be identified.</returns>
    ValueTask<Caller?> FindAsync(Socket connection);
}
