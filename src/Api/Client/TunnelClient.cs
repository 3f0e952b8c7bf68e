using System.Net.Http.Json;
using System.Text.Json;

namespace OvirtSpm.Api.Client;

/// <summary>The requests of <see cref="MigrationRoutes"/>, which this host sends with its own key.</summary>
sealed class TunnelClient : IDisposable
{
    /// <summary>The destination may wait that long for the end of an earlier migration.</summary>
    static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20);

    readonly NodeCalls calls;

    /// <param name="caller">Null if only the outcome is needed.</param>
    /// <exception cref="Refusal">The destination would not accept the caller.</exception>
    public TunnelClient(IMembers members, string url, Caller? caller)
    {
        var address = new Uri(url);
        // This host's key would make an anonymous caller an authenticated one.
        if (caller is { IsAnonymous: true } && !members.IsOpenToAll(address.IdnHost, address.Port))
        {
            throw new Refusal(RefusalCode.Denied, "the destination accepts no anonymous users. Run the command as root, without --url.");
        }
        calls = new NodeCalls(address, ReplyTimeout, new MemberHandler(members), known: null);
        if (caller is not null)
        {
            calls.PassOn(caller);
        }
    }

    public Task<TunnelReply> ExpectAsync(TunnelRequest request) => AskAsync<TunnelReply>(HttpMethod.Post, "v1/tunnels", request);

    public Task<Stream> OpenAsync(Guid id, string stream, CancellationToken stop) => calls.UpgradeAsync($"v1/tunnels/{id}/{stream}", stop);

    public Task<TunnelOutcome> ConcludeAsync(Guid id) => AskAsync<TunnelOutcome>(HttpMethod.Delete, $"v1/tunnels/{id}", body: null);

    public void Dispose() => calls.Dispose();

    Task<T> AskAsync<T>(HttpMethod method, string path, TunnelRequest? body) => calls.AskAsync(path,
        () => new(method, path) { Content = body is null ? null : JsonContent.Create(body, GeneratedJson.Of<TunnelRequest>()) },
        async content => await content.ReadFromJsonAsync(GeneratedJson.Of<T>()) ?? throw new JsonException("it is empty."),
        once: true);
}
