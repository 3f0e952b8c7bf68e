using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Client;

/// <summary>Forwards requests, including disk data, over the mutual TLS connections between the pool's hosts.</summary>
sealed class Forwarder(IMembers members, Func<StatusReply> status) : IForwarder, IDisposable
{
    /// <summary>Limits redirects: while the role moves, two hosts may briefly redirect to each other.</summary>
    const int MaxHops = 10;

    /// <summary>Limits the wait for a host's key to a few seconds, because a host behind a proxy never offers TLS.</summary>
    const int MaxKeyLookups = 5;

    /// <summary>How long requests skip the wait for a host that was found to have no key.</summary>
    static readonly TimeSpan KeylessCacheTime = TimeSpan.FromMinutes(1);

    static readonly TimeSpan LookupDelay = TimeSpan.FromMilliseconds(200);

    readonly ConcurrentDictionary<string, long> keyless = [];

    /// <summary>Has no timeout, so that long polls work. A request is cancelled when its client disconnects.</summary>
    readonly HttpClient http = new(new MemberHandler(members)) { Timeout = Timeout.InfiniteTimeSpan };

    /// <summary>For anonymous callers. It presents no key, so the other host grants only what it grants to everybody.</summary>
    readonly HttpClient plain = new(new SocketsHttpHandler
    {
        ConnectTimeout = NodeSocket.ReadyLimit, UseProxy = false, AllowAutoRedirect = false, UseCookies = false,
        ConnectCallback = (asked, stop) => NodeSocket.ConnectMemberAsync(asked.DnsEndPoint, stop),
    })
    { Timeout = Timeout.InfiniteTimeSpan };

    /// <remarks>
    /// Root can follow a redirect to a node on the same machine. An anonymous caller is never forwarded with this host's key, because the
    /// other host would treat it as authenticated.
    /// </remarks>
    public bool ShouldForward(string url, Caller caller, bool followsRedirects = true)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var there))
        {
            return false;
        }
        if (caller.IsAnonymous)
        {
            return !followsRedirects && members.IsOpenToAll(there.IdnHost, there.Port);
        }
        var canConnectDirectly = followsRedirects && !caller.HasToken && caller.Role >= Role.Admin && NodeAddress.IsForOwnHostOnly(url);
        return !canConnectDirectly && members.SpeaksTls(there.IdnHost, there.Port);
    }

    public async Task WaitForKeyAsync(string url, Caller caller, bool followsRedirects = true)
    {
        var canRedirect = followsRedirects && (caller.IsAnonymous || NodeAddress.IsForOwnHostOnly(url));
        if (canRedirect || !Uri.TryCreate(url, UriKind.Absolute, out var there))
        {
            return;
        }
        if (keyless.TryGetValue(url, out var since) && Environment.TickCount64 - since < KeylessCacheTime.TotalMilliseconds)
        {
            return;
        }
        for (var attempt = 0; attempt < MaxKeyLookups && !members.SpeaksTls(there.IdnHost, there.Port); attempt++)
        {
            await Task.Delay(attempt * LookupDelay);
            await members.DiscoverAsync(there.IdnHost, there.Port);
        }
        if (members.SpeaksTls(there.IdnHost, there.Port))
        {
            return;
        }
        if (members.IsRejoining(there.IdnHost, there.Port))
        {
            // A redirect would lead to a refusal that blames the user's permissions.
            throw MemberHandler.HostIsJoining();
        }
        keyless[url] = Environment.TickCount64;
    }

    public async Task ForwardAsync(HttpContext context, string url, Caller caller)
    {
        // A buffered body is small, and may have to be resent after a redirect. Disk data is streamed.
        var body = context.Request.Body.CanSeek ? await ReadAsync(context.Request.Body, context.RequestAborted) : null;
        var next = RequestTarget.At(url, RequestTarget.Of(context.Request));
        for (var hosts = 1; ; hosts++)
        {
            using var response = await SendAsync(context, next, caller, body);
            if (response.StatusCode == HttpStatusCode.TemporaryRedirect && response.Headers.Location is { } location && hosts < MaxHops
                && body is not null && MayFollow(new Uri(next, location), caller))
            {
                next = new Uri(next, location);
                continue;
            }
            await HttpRelay.AnswerAsync(context, response);
            return;
        }
    }

    public void Dispose()
    {
        http.Dispose();
        plain.Dispose();
    }

    /// <remarks>A node on this machine that is not open to all would take a plain connection for one of this node's own user.</remarks>
    bool MayFollow(Uri next, Caller caller) => !caller.IsAnonymous || members.IsOpenToAll(next.IdnHost, next.Port);

    static async Task<byte[]> ReadAsync(Stream kept, CancellationToken gone)
    {
        kept.Position = 0;
        using var all = new MemoryStream();
        await kept.CopyToAsync(all, gone);
        return all.ToArray();
    }

    async Task<HttpResponseMessage> SendAsync(HttpContext context, Uri there, Caller caller, byte[]? body)
    {
        using var request = HttpRelay.RequestOf(context, there, caller,
            body is { Length: > 0 } ? new ByteArrayContent(body) : body is null ? new StreamContent(context.Request.Body) : null);
        try
        {
            var client = caller.IsAnonymous ? plain : http;
            return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, context.RequestAborted);
        }
        catch (Exception failed) when (failed is HttpRequestException or SocketException || failed is OperationCanceledException && !context.RequestAborted.IsCancellationRequested)
        {
            var (silence, why) = (SpmSilence.Of(status(), DomainPath.NodeOf(there)), failed.GetBaseException().Message);
            var text = silence.Name is null && context.Request.Headers[Http.ApiServer.HostHeader] is [{ } host]
                ? $"host '{Uri.UnescapeDataString(host)}' does not answer at {silence.Url.TrimEnd('/')} ({why.TrimEnd('.')}). "
                    + "'spm health' shows its state."
                : silence.Describe(why);
            throw Refusal.Unavailable(text).Because(FailoverReasons.SpmLost);
        }
    }
}
