using System.Collections.Concurrent;

namespace OvirtSpm.Api.Client;

/// <summary>Hosts of the pool by their address; connections are kept.</summary>
/// <param name="members">Whom this host speaks TLS with; null for nobody.</param>
/// <param name="isOpen">This node answers plain HTTP from everywhere, and speaks it with hosts that have no key.</param>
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
