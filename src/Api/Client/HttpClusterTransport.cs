namespace OvirtSpm.Api.Client;

/// <summary>Asks the SPM over HTTP; connections are kept, so that an extend costs no handshake.</summary>
/// <param name="members">Whom it speaks TLS with; null for nobody.</param>
/// <param name="isOpen">This node answers plain HTTP from everywhere, and speaks it with hosts that have no key.</param>
/// <param name="self">This node's address: a peer that tells one which leads back here is not asked.</param>
sealed class HttpClusterTransport(TimeSpan timeout, NodeAddress? self = null, IMembers? members = null, bool isOpen = false) : IClusterTransport, IPeerNotices, IEventNotices, IAsyncDisposable
{
    readonly MemberClients clients = new(timeout, members, isOpen);

    /// <summary>Told of each request; events for the history are none.</summary>
    public Action? Sent { get; init; }

    public Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop) =>
        At(url).AskAsync(request).WaitAsync(stop);

    public Task<HandOverNoticeReply> TellAsync(string url, HandOverNotice notice) => At(url).TellAsync(notice);

    public Task<HandOverReply> AskForHandOverAsync(string url, HandOverRequest request) => At(url).HandOverAsync(request);

    public async Task<bool?> TellAsync(string url, EventNotice notice)
    {
        try
        {
            return (await At(url, isRequest: false).TellAsync(notice)).Taken;
        }
        catch (Refusal refusal)
        {
            // Whoever answered with an error has taken nothing: another one leads now, or a node of an older version that keeps no history.
            return refusal is { NeverSent: false, Silence: not null } ? null : false;
        }
    }

    public ValueTask DisposeAsync() => clients.DisposeAsync();

    NodeClient At(string url, bool isRequest = true)
    {
        if (self?.IsAnsweredHere(url) == true)
        {
            // This node would answer for the other one: that it is ready to be SPM, for example.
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
