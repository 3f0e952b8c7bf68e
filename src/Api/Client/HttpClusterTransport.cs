namespace OvirtSpm.Api.Client;

/// <summary>Sends requests to the SPM over HTTP. Connections are reused, so an extend needs no handshake.</summary>
/// <param name="members">The pool's hosts and their keys; null disables mutual TLS.</param>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts behind a proxy.</param>
/// <param name="self">This node's address. A peer whose advertised address leads back to this node is not contacted.</param>
sealed class HttpClusterTransport(TimeSpan timeout, NodeAddress? self = null, IMembers? members = null, bool isOpen = false) : IClusterTransport, IPeerNotices, IEventNotices, IAsyncDisposable
{
    readonly MemberClients clients = new(timeout, members, isOpen);

    /// <summary>Called for each request, except event notices.</summary>
    public Action? Sent { get; init; }

    public Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop) =>
        At(url).AskAsync(request).WaitAsync(stop);

    public Task<HandOverNoticeReply> NotifyAsync(string url, HandOverNotice notice) => At(url).NotifyAsync(notice);

    public Task<HandOverReply> AskForHandOverAsync(string url, HandOverRequest request) => At(url).HandOverAsync(request);

    public async Task<bool?> NotifyAsync(string url, EventNotice notice)
    {
        try
        {
            return (await At(url, isRequest: false).NotifyAsync(notice)).Taken;
        }
        catch (Refusal refusal)
        {
            // An error response means that no event was accepted: that node is not the SPM.
            return refusal is { NeverSent: false, TransportError: not null } ? null : false;
        }
    }

    /// <summary>R32: whether a host can send its requests to this one, the SPM. A firewall may block only that direction.</summary>
    public async Task<bool> IsReachedFromAsync(string url)
    {
        try
        {
            return (await At(url, isRequest: false).ReachSpmAsync()).Reached;
        }
        catch (Refusal)
        {
            // A host that is too busy to answer proves nothing against the SPM.
            return true;
        }
    }

    public ValueTask DisposeAsync() => clients.DisposeAsync();

    NodeClient At(string url, bool isRequest = true)
    {
        if (self?.IsAnsweredHere(url) == true)
        {
            // This node would reply in the peer's place, for example that it is ready to become SPM.
            throw Refusal.Unavailable(
                $"it advertises the address {url}, which leads back to this node. {NodeAddress.Advice("that node", url)}");
        }
        if (isRequest)
        {
            Sent?.Invoke();
        }
        return clients.At(url);
    }
}
