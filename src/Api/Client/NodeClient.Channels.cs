namespace OvirtSpm.Api.Client;

/// <summary>The requests of <see cref="ChannelRoutes"/>.</summary>
sealed partial class NodeClient
{
    public Task<ChannelReply> OpenChannelAsync(string transfer, ChannelRequest memory) =>
        SendAsync<ChannelReply>(HttpMethod.Post, Transfer(transfer) + "/channels", memory, once: true);

    public Task UseChannelAsync(string channel, IEnumerable<DiskRun> runs, int offset) =>
        TellOnceAsync(HttpMethod.Post, $"v1/channels/{channel}/content?ranges={RangeList.Format(runs)}&offset={offset}");

    public Task FinishChannelAsync(string channel) => TellOnceAsync(HttpMethod.Post, $"v1/channels/{channel}/finish");

    public Task CloseChannelAsync(string channel) => TellOnceAsync(HttpMethod.Delete, $"v1/channels/{channel}");

    public Task<DelegationReply> DelegateAsync(string transfer, DelegationRequest request) =>
        SendAsync<DelegationReply>(HttpMethod.Post, Transfer(transfer) + "/delegation", request);

    /// <remarks>A retry could overtake the first attempt, which would then use a buffer that already holds the next piece.</remarks>
    Task<HttpContent> TellOnceAsync(HttpMethod method, string path) =>
        calls.AskAsync("v1/channels", () => new HttpRequestMessage(method, path), Task.FromResult, once: true);
}
