using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Client;

/// <summary>Passes requests on over a connection between hosts of the pool, contents included.</summary>
sealed class Forwarder(IMembers members, Func<StatusReply> status) : IForwarder, IDisposable
{
    /// <summary>While the role moves, two hosts may each take the other for the SPM for a moment.</summary>
    const int MostHosts = 10;

    /// <summary>2 s in all; a host of an older version never has a key.</summary>
    const int MostLooks = 5;

    /// <summary>So long nobody waits for its key again.</summary>
    static readonly TimeSpan KeylessLasts = TimeSpan.FromMinutes(1);

    static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(200);

    /// <remarks>
    /// A secret goes no further than to the node that it was shown to: that one says who asks. So it does for web pages, and judges whose they are: the next
    /// host would take this node's own for another site's.
    /// </remarks>
    static readonly HashSet<string> ofConnection = new(StringComparer.OrdinalIgnoreCase)
    {
        "Authorization", "Cookie", "Origin", "Connection", "Host", "Keep-Alive", "Transfer-Encoding", "Upgrade", "Expect", "TE", "Trailer", "Proxy-Connection", Access.CallerHeader,
    };

    readonly ConcurrentDictionary<string, long> keyless = [];

    /// <summary>Whoever asked sets the limit by going away: a long poll lasts.</summary>
    readonly HttpClient http = new(new MemberHandler(members)) { Timeout = Timeout.InfiniteTimeSpan };

    /// <remarks>On one machine root may ask every node. Whoever is anybody here would be somebody there.</remarks>
    public bool Takes(string url, Caller caller) => !caller.IsAnybody && Uri.TryCreate(url, UriKind.Absolute, out var there)
        && (caller.HasToken || caller.Role < Role.Admin || !NodeAddress.IsForOwnHostOnly(url)) && members.SpeaksTls(there.IdnHost, there.Port);

    public async Task LookForAsync(string url, Caller caller)
    {
        if (caller.IsAnybody || NodeAddress.IsForOwnHostOnly(url) || !Uri.TryCreate(url, UriKind.Absolute, out var there))
        {
            return;
        }
        if (keyless.TryGetValue(url, out var since) && Environment.TickCount64 - since < KeylessLasts.TotalMilliseconds)
        {
            return;
        }
        for (var look = 0; look < MostLooks && !members.SpeaksTls(there.IdnHost, there.Port); look++)
        {
            await Task.Delay(look * LookPause);
            await members.LookForAsync(there.IdnHost, there.Port);
        }
        if (!members.SpeaksTls(there.IdnHost, there.Port))
        {
            keyless[url] = Environment.TickCount64;
        }
    }

    public async Task ForwardAsync(HttpContext context, string url, Caller caller)
    {
        // What was kept when it was read here is small, and may have to be sent again. Pieces of a disk are passed on as they come.
        var body = context.Request.Body.CanSeek ? await ReadAsync(context.Request.Body, context.RequestAborted) : null;
        var next = RequestTarget.At(url, RequestTarget.Of(context.Request));
        for (var hosts = 1; ; hosts++)
        {
            using var response = await SendAsync(context, next, caller, body);
            if (response.StatusCode == HttpStatusCode.TemporaryRedirect && response.Headers.Location is { } location && hosts < MostHosts && body is not null)
            {
                next = new Uri(next, location);
                continue;
            }
            await AnswerAsync(context, response);
            return;
        }
    }

    public void Dispose() => http.Dispose();

    static async Task<byte[]> ReadAsync(Stream kept, CancellationToken gone)
    {
        kept.Position = 0;
        using var all = new MemoryStream();
        await kept.CopyToAsync(all, gone);
        return all.ToArray();
    }

    async Task<HttpResponseMessage> SendAsync(HttpContext context, Uri there, Caller caller, byte[]? body)
    {
        var asked = context.Request;
        using var request = new HttpRequestMessage(new HttpMethod(asked.Method), there)
        {
            Content = body is { Length: > 0 } ? new ByteArrayContent(body) : body is null ? new StreamContent(asked.Body) : null,
        };
        foreach (var (name, values) in asked.Headers.Where(header => !ofConnection.Contains(header.Key)))
        {
            if (!request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values);
            }
        }
        request.Headers.Add(Access.CallerHeader, caller.ToHeader(Operators.AddressOf(context)));
        try
        {
            return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, context.RequestAborted);
        }
        catch (Exception failed) when (failed is HttpRequestException or SocketException || failed is OperationCanceledException && !context.RequestAborted.IsCancellationRequested)
        {
            throw Refusal.Unavailable(SpmSilence.Of(status(), there.GetLeftPart(UriPartial.Authority)).Describe(failed.GetBaseException().Message));
        }
    }

    static async Task AnswerAsync(HttpContext context, HttpResponseMessage response)
    {
        var answer = context.Response;
        answer.StatusCode = (int)response.StatusCode;
        foreach (var (name, values) in response.Headers.Concat(response.Content.Headers).Where(header => !ofConnection.Contains(header.Key)))
        {
            answer.Headers[name] = values.ToArray();
        }
        try
        {
            await response.Content.CopyToAsync(answer.Body, context.RequestAborted);
        }
        catch (Exception cut) when (cut is HttpRequestException or IOException)
        {
            // A length was promised: whoever reads must not take what came for all of it.
            context.Abort();
        }
    }
}
