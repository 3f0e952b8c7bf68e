namespace OvirtSpm.Api.Client;

/// <summary>The requests of <see cref="ChannelRoutes"/>, and those of <see cref="MoveRoutes"/> that use shared memory.</summary>
sealed partial class NodeClient
{
    public Task<ChannelReply> OpenChannelAsync(string transfer, ChannelRequest memory) =>
        SendAsync<ChannelReply>(HttpMethod.Post, Transfer(transfer) + "/channels", memory, once: true);

    public Task UseChannelAsync(string channel, IEnumerable<DiskRun> runs, int offset) =>
        TellOnceAsync(HttpMethod.Post, $"v1/channels/{channel}/content?ranges={RangeList.Format(runs)}&offset={offset}");

    public Task FinishChannelAsync(string channel) => TellOnceAsync(HttpMethod.Post, $"v1/channels/{channel}/finish");

    public Task CloseChannelAsync(string channel) => TellOnceAsync(HttpMethod.Delete, $"v1/channels/{channel}");

    public Task<MemoryReply> ShareMemoryAsync(string departure, ChannelRequest memory) =>
        SendAsync<MemoryReply>(HttpMethod.Post, Transfer(departure) + "/memory", memory, once: true);

    public Task FillMemoryAsync(string departure, Guid volume, DiskRun run, int offset) =>
        TellOnceAsync(HttpMethod.Post, $"{Transfer(departure)}/volumes/{volume}/content?ranges={RangeList.Format([run])}&offset={offset}");

    public Task<DelegationReply> DelegateAsync(string transfer, DelegationRequest request) =>
        SendAsync<DelegationReply>(HttpMethod.Post, Transfer(transfer) + "/delegation", request);

    /// <remarks>A retry could overtake the first attempt, which would then use a buffer that already holds the next piece.</remarks>
    Task<HttpContent> TellOnceAsync(HttpMethod method, string path) =>
        calls.AskAsync("v1/channels", () => new HttpRequestMessage(method, path), Task.FromResult, once: true);
}
