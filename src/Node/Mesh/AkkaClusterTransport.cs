namespace OvirtSpm.Node.Mesh;

/// <summary>Sends requests as Akka messages, and falls back to HTTP if that fails. The requests that it resends are idempotent.</summary>
/// <param name="answered">Called for each extend or handover request that is answered over Akka.</param>
sealed class AkkaClusterTransport(
    Func<MeshSystem?> mesh, IMeshDirectory directory, HttpClusterTransport http, TimeSpan timeout, Action answered) : IClusterTransport, IPeerNotices, IEventNotices
{
    public async Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop) =>
        await AskAsync<ExtendVolumeReply>(url, new ExtendMessage(request), stop) ?? await http.ExtendAsync(url, request, stop);

    public async Task<HandOverNoticeReply> NotifyAsync(string url, HandOverNotice notice) =>
        await AskAsync<HandOverNoticeReply>(url, notice, CancellationToken.None) ?? await http.NotifyAsync(url, notice);

    public async Task<HandOverReply> AskForHandOverAsync(string url, HandOverRequest request) =>
        await AskAsync<HandOverReply>(url, new HandOverMessage(request), CancellationToken.None) ?? await http.AskForHandOverAsync(url, request);

    public async Task<bool?> NotifyAsync(string url, EventNotice notice)
    {
        if (mesh() is not { } system || directory.At(url) is not { } peer || !system.Reaches(peer))
        {
            return await http.NotifyAsync(url, notice);
        }
        return (await system.AskAsync(peer, notice, timeout, CancellationToken.None) as EventNoticeReply)?.Taken;
    }

    /// <returns>Null if the caller must fall back to HTTP.</returns>
    async Task<T?> AskAsync<T>(string url, object message, CancellationToken stop) where T : class
    {
        var answer = mesh() is { } system && directory.At(url) is { } peer ? await system.AskAsync(peer, message, timeout, stop) : null;
        if (answer is T or RefusedMessage)
        {
            answered();
        }
        return answer is RefusedMessage refused ? throw new Refusal(refused.Code, refused.Words) : answer as T;
    }
}
