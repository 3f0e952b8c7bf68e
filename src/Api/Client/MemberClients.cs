using System.Collections.Concurrent;

namespace OvirtSpm.Api.Client;

/// <summary>Caches one client for each host address, so that connections are reused.</summary>
/// <param name="members">The pool's hosts and their keys; null disables mutual TLS.</param>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts behind a proxy.</param>
sealed class MemberClients(TimeSpan timeout, IMembers? members, bool isOpen) : IAsyncDisposable
{
    readonly ConcurrentDictionary<string, NodeClient> clients = [];

    public NodeClient At(string url) => clients.GetOrAdd(url, address => new NodeClient(address, timeout, members is null ? null : new MemberHandler(members, isOpen)));

    public async ValueTask DisposeAsync()
    {
        foreach (var client in clients.Values)
        {
            await client.DisposeAsync();
        }
    }
}
