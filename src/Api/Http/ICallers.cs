using System.Net.Sockets;

namespace OvirtSpm.Api.Http;

/// <summary>Finds out who is at the other end of a connection.</summary>
interface ICallers
{
    /// <returns>Null when it cannot be seen at the moment.</returns>
    ValueTask<Caller?> FindAsync(Socket connection);
}
