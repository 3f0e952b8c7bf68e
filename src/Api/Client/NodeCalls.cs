using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Polly;
using Polly.Retry;

namespace OvirtSpm.Api.Client;

/// <summary>Requests to one node, sent on to the SPM where that node says so. What fails is told of the host that failed.</summary>
/// <remarks>Repeats are harmless (the same request id, caller-chosen uuids, absolute sizes), so a lost connection is tried again a few times.</remarks>
sealed class NodeCalls : IDisposable
{
    /// <summary>While the role moves, two nodes may each take the other for the SPM for a moment.</summary>
    const int MostRedirects = 50;

    readonly HttpClient http;
    readonly ResiliencePipeline retry;
    readonly SpmSilence? known;
    readonly bool isStrange;

    /// <param name="known">For a node that is asked because it is the SPM: what another one says of it.</param>
    public NodeCalls(Uri node, TimeSpan timeout, HttpMessageHandler? handler, SpmSilence? known, bool isStrange = false)
    {
        (this.known, this.isStrange) = (known, isStrange);
        Node = node;
        var isLocal = node.Scheme == LocalSocket.Scheme;
        // No proxy: guests wait for these answers, and a proxy of the environment knows nothing of the hosts' own network.
        http = new HttpClient(handler ?? new SocketsHttpHandler
        {
            PooledConnectionLifetime = TimeSpan.FromMinutes(2), ConnectTimeout = NodeSocket.ReadyLimit,
            UseProxy = false, AllowAutoRedirect = false,
            ConnectCallback = (asked, stop) => isLocal ? LocalSocket.ConnectAsync(node.LocalPath, asked.DnsEndPoint, stop) : NodeSocket.ConnectAsync(asked.DnsEndPoint, stop),
        })
        {
            BaseAddress = isLocal ? LocalSocket.Node
                : DomainPath.Of(node.AbsolutePath) is "" ? node : new Uri($"{DomainPath.NodeOf(node)}/"),
            Timeout = timeout,
        };
        retry = new ResiliencePipelineBuilder().AddRetry(new RetryStrategyOptions
        {
            ShouldHandle = new PredicateBuilder().Handle<HttpRequestException>(failed => failed.StatusCode is null && !IsUnanswered(failed)).Handle<SocketException>(),
            MaxRetryAttempts = 3,
            Delay = TimeSpan.FromMilliseconds(100),
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
        }).Build();
    }

    /// <summary>Another host of the pool, to be asked through this one.</summary>
    public void Mean(string host) => http.DefaultRequestHeaders.Add(ApiServer.HostHeader, Uri.EscapeDataString(host));

    /// <summary>As it was named by whoever asks.</summary>
    public Uri Node { get; }

    /// <param name="ask">A new request each time, for a path of the node.</param>
    /// <param name="once">For what is not harmless when it arrives twice.</param>
    /// <exception cref="Refusal">The answering node's own words, or that there was no answer.</exception>
    public async Task<T> AskAsync<T>(string path, Func<HttpRequestMessage> ask, Func<HttpContent, Task<T>> read, bool once = false)
    {
        var started = Stopwatch.GetTimestamp();
        Uri? spm = null;
        try
        {
            return await (once ? ResiliencePipeline.Empty : retry).ExecuteAsync(async _ =>
            {
                spm = null;
                using var response = await SendAsync(ask, next => spm = next);
                return response.IsSuccessStatusCode ? await read(response.Content) : throw await RefusalOfAsync(response);
            });
        }
        catch (HttpRequestException failed) when (IsUnanswered(failed))
        {
            throw await NoConnectionAsync(spm, NodeSocket.AnswerLimit);
        }
        // A peer that dies between accepting and being asked for its address makes the class library throw the socket's own exception.
        catch (Exception failed) when (failed is HttpRequestException or SocketException)
        {
            // The innermost says what went wrong; the others only refer to it.
            var why = failed.GetBaseException().Message.TrimEnd('.');
            throw spm is null
                ? Silent(why, $"no answer from {Node}: {why}. "
                    + (failed is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                        ? "Without SPM_TOKEN, use http://HOST:PORT; or trust the certificate that 'spm access ca' prints."
                        : "Is the node running there?"),
                    failed is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError })
                : await SpmSilenceAsync(spm, why);
        }
        catch (JsonException garbled)
        {
            throw Refusal.Unavailable($"{Node}{path} returned a response that does not match this API: {garbled.Message} Is that a node?");
        }
        catch (TaskCanceledException) when (Stopwatch.GetElapsedTime(started) < http.Timeout)
        {
            throw await NoConnectionAsync(spm, NodeSocket.ReadyLimit);
        }
        catch (TaskCanceledException)
        {
            var why = $"no answer within {http.Timeout.TotalSeconds:0} s";
            throw spm is null ? Silent(why, $"{Node}: {why}. It is safe to retry.") : await SpmSilenceAsync(spm, why);
        }
    }

    public void Dispose() => http.Dispose();

    /// <summary>Redirects are followed here, so that a caller learns which host did not answer, and that one sends its callers to themselves.</summary>
    async Task<HttpResponseMessage> SendAsync(Func<HttpRequestMessage> ask, Action<Uri> sentOn)
    {
        Uri? next = null;
        for (var redirects = 0; ; redirects++)
        {
            using var request = ask();
            request.RequestUri = next ?? request.RequestUri;
            var response = await http.SendAsync(request);
            if (NextOf(response) is not { } there || redirects == MostRedirects)
            {
                return response;
            }
            var asked = response.RequestMessage?.RequestUri ?? next ?? http.BaseAddress!;
            response.Dispose();
            if (isStrange)
            {
                throw Refusal.Unavailable($"{Node} is no longer the SPM of its pool. Try again in a few seconds.")
                    .Because(FailoverReasons.SpmLost);
            }
            if (there.Authority == asked.Authority)
            {
                var address = there.GetLeftPart(UriPartial.Authority);
                throw Refusal.Unavailable(
                    $"the SPM advertises the address {address}, but that leads back to the node that was contacted, not to the SPM. "
                    + $"{NodeAddress.Advice("the SPM's node", address)}");
            }
            sentOn(next = there);
        }
    }

    /// <returns>Where the same request is to be sent; null when this is the answer.</returns>
    static Uri? NextOf(HttpResponseMessage response)
    {
        if (response.StatusCode is not (HttpStatusCode.TemporaryRedirect or HttpStatusCode.PermanentRedirect) || response.Headers.Location is not { } location
            || response.RequestMessage?.RequestUri is not { } asked)
        {
            return null;
        }
        var next = new Uri(asked, location);
        // What was asked under encryption is not repeated without.
        return next.Scheme == Uri.UriSchemeHttps || next.Scheme == Uri.UriSchemeHttp && asked.Scheme == Uri.UriSchemeHttp ? next : null;
    }

    static bool IsUnanswered(HttpRequestException failed) => failed is { HttpRequestError: HttpRequestError.ConnectionError, InnerException: TimeoutException };

    async Task<Refusal> NoConnectionAsync(Uri? spm, TimeSpan limit)
    {
        var why = $"did not accept a connection within {limit.TotalSeconds:0} s";
        return spm is null
            ? Silent("it " + why, $"{Node} {why}. Is that machine up? It is safe to retry.", neverSent: true)
            : await SpmSilenceAsync(spm, "it " + why);
    }

    Refusal Silent(string why, string message, bool neverSent = false) => new(RefusalCode.Unavailable, known?.Describe(why) ?? message)
    {
        Silence = why, NeverSent = neverSent, Reason = known is null ? null : FailoverReasons.SpmLost,
    };

    /// <summary>The node that was asked lives and sent us on: it knows who the SPM is, and how long that one has been silent.</summary>
    async Task<Refusal> SpmSilenceAsync(Uri spm, string why)
    {
        var url = DomainPath.NodeOf(spm);
        StatusReply? status = null;
        try
        {
            using var limit = new CancellationTokenSource(NodeSocket.AnswerLimit);
            status = await http.GetFromJsonAsync<StatusReply>("v1/status", WireJson.Options, limit.Token);
        }
        catch (Exception unknown) when (unknown is HttpRequestException or SocketException or JsonException or OperationCanceledException or NotSupportedException)
        {
            // Then it is told without.
        }
        return new Refusal(RefusalCode.Unavailable, SpmSilence.Of(status, url).Describe(why))
        {
            Silence = why, Reason = FailoverReasons.SpmLost,
        };
    }

    public static async Task<Refusal> RefusalOfAsync(HttpResponseMessage response)
    {
        try
        {
            if (await response.Content.ReadFromJsonAsync<ErrorReply>(WireJson.Options) is { } error
                && Enum.TryParse<RefusalCode>(error.Code, ignoreCase: true, out var code))
            {
                return new Refusal(code, error.Error) { Reason = error.Reason, Host = error.Host };
            }
        }
        catch (JsonException)
        {
            // Not one of ours: a proxy, or another service at this address.
        }
        var isUnknown = response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed;
        return new Refusal(
            RefusalCode.Unavailable,
            $"{response.RequestMessage?.RequestUri} returned {(int)response.StatusCode} without an spm error message: "
            + $"is that a node{(isUnknown ? ", and not older than this program" : "")}?") { IsUnknownThere = isUnknown };
    }
}
