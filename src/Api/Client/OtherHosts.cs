using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Client;

/// <summary>Queries the other hosts for this node's web UI, authenticated with this host's key.</summary>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts that have no key.</param>
sealed class OtherHosts(IMembers members, bool isOpen) : IOtherHosts, IAsyncDisposable
{
    static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    readonly MemberClients clients = new(Patience, members, isOpen);

    public async Task<HostLook> AskAsync(string url)
    {
        var client = clients.At(url);
        var (status, guests) = (client.StatusAsync(), client.GuestsAsync());
        await Task.WhenAll(status, guests);
        return new HostLook(await status, await guests, (await status).Role == HostLook.Leading ? await client.TasksAsync() : null);
    }

    public ValueTask DisposeAsync() => clients.DisposeAsync();
}
