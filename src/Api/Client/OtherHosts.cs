using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Client;

/// <summary>Queries the other hosts for this node's web UI, authenticated with this host's key.</summary>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts that have no key.</param>
sealed class OtherHosts(IMembers members, bool isOpen) : IOtherHosts, IAsyncDisposable
{
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    readonly MemberClients clients = new(QueryTimeout, members, isOpen);

    public async Task<HostReport> AskAsync(string url)
    {
        var client = clients.At(url);
        var (status, guests) = (client.StatusAsync(), client.GuestsAsync());
        await Task.WhenAll(status, guests);
        return new HostReport(await status, await guests, (await status).Role == HostReport.Leading ? await client.TasksAsync() : null);
    }

    public ValueTask DisposeAsync() => clients.DisposeAsync();
}
