using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;
using Polly;
using Polly.Retry;

namespace OvirtSpm.Api.Client;

/// <summary>Sends requests to one node and follows its redirects to the SPM. Errors name the host that failed.</summary>
/// <remarks>A failed connection is retried a few times. Request ids, caller-chosen UUIDs and absolute sizes make that safe.</remarks>
sealed class NodeCalls : IDisposable
{
    /// <summary>While the role moves, two nodes may briefly redirect to each other.</summary>
    const int MaxRedirects = 50;

    readonly HttpClient http;
    readonly SpmSilence? known;
    readonly bool isForeign;
    volatile bool hasLeftMachine;

    /// <param name="known">If the node is contacted as the SPM: what another node reports about it, for error messages.</param>
    public NodeCalls(Uri node, TimeSpan timeout, HttpMessageHandler? handler, SpmSilence? known, bool isForeign = false)
    {
        (this.known, this.isForeign) = (known, isForeign);
        Node = node;
        var isLocal = node.Scheme == LocalSocket.Scheme;
        // Bypass any proxy in the environment: guests wait for these replies, and a proxy may not reach the hosts' network.
        http = new HttpClient(handler ?? new SocketsHttpHandler
        {
            PooledConnectionLifetime = TimeSpan.FromMinutes(2), ConnectTimeout = NodeSocket.ReadyLimit,
            UseProxy = false, AllowAutoRedirect = false,
            ConnectCallback = (asked, stop) => isLocal ? LocalSocket.ConnectAsync(node.LocalPath, asked.DnsEndPoint, stop)
                : ConnectAsync(asked.DnsEndPoint, stop),
            // A local user has no token by which to verify the pool's CA, and nothing can intercept a connection within the machine.
            SslOptions = { RemoteCertificateValidationCallback = (_, _, _, errors) => errors == SslPolicyErrors.None || !hasLeftMachine },
        })
        {
            BaseAddress = isLocal ? LocalSocket.Node
                : DomainPath.Of(node.AbsolutePath) is "" ? node : new Uri($"{DomainPath.NodeOf(node)}/"),
            Timeout = timeout,
        };
    }

    /// <summary>Directs all further requests through this node to another host of the pool.</summary>
    public void TargetHost(string host) => http.DefaultRequestHeaders.Add(ApiServer.HostHeader, Uri.EscapeDataString(host));

    public void ActFor(Caller user) => http.DefaultRequestHeaders.Add(Access.OnBehalfHeader, user.ToHeader(user.From));

    /// <inheritdoc cref="Access.CallerHeader"/>
    public void PassOn(Caller user) => http.DefaultRequestHeaders.Add(Access.CallerHeader, user.ToHeader(user.From));

    /// <summary>Turns a connection into a stream in both directions.</summary>
    public async Task<Stream> UpgradeAsync(string path, CancellationToken stop)
    {
        HttpRequestMessage NewRequest()
        {
            var request = new HttpRequestMessage(HttpMethod.Get, path);
            Tunnel.AskForUpgrade(request);
            return request;
        }

        var response = await SendAsync(NewRequest, sentOn: _ => { }, streams: true, stop);
        if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
        {
            return await response.Content.ReadAsStreamAsync(stop);
        }
        using (response)
        {
            throw await RefusalOfAsync(response).WaitAsync(stop);
        }
    }

    /// <summary>The node's address, as the caller gave it.</summary>
    public Uri Node { get; }

    public TimeSpan Timeout => http.Timeout;

    /// <summary>A signal ends the wait for a reply.</summary>
    public bool IsInterruptible { get; set; }

    /// <param name="ask">Creates a new request, with a relative URL, for each attempt.</param>
    /// <param name="once">Disables retries, for a request that is not idempotent.</param>
    /// <param name="streams">The response is not buffered, so <paramref name="read"/> must apply <see cref="Timeout"/> itself.</param>
    /// <exception cref="Refusal">The node rejected the request or did not respond.</exception>
    public async Task<T> AskAsync<T>(
        string path, Func<HttpRequestMessage> ask, Func<HttpContent, Task<T>> read, bool once = false, bool streams = false)
    {
        var started = Stopwatch.GetTimestamp();
        var interrupted = IsInterruptible ? Interruption.OfRequest : CancellationToken.None;
        Uri? spm = null;
        async Task<T> AttemptAsync()
        {
            spm = null;
            using var response = await SendAsync(ask, next => spm = next, streams, interrupted);
            if (response.IsSuccessStatusCode)
            {
                return await read(response.Content).WaitAsync(interrupted);
            }
            using var limit = new CancellationTokenSource(Timeout);
            throw await RefusalOfAsync(response).WaitAsync(limit.Token);
        }
        try
        {
            // Polly is loaded only after a failure, because that takes a tenth of a short command's time.
            var first = AttemptAsync();
            await Task.WhenAny((Task)first);
            return await (once || first.IsCompletedSuccessfully ? first : RetryAsync(first, AttemptAsync));
        }
        catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
        {
            throw new WorkCancelledException("interrupted while waiting for a reply. The request may still take effect.");
        }
        catch (HttpRequestException failed) when (IsUnanswered(failed))
        {
            throw await NoConnectionAsync(spm, NodeSocket.AnswerLimit);
        }
        // HttpClient throws a bare SocketException if the peer dies after accepting but before its address is queried.
        catch (Exception failed) when (failed is HttpRequestException or SocketException)
        {
            // Only the innermost exception describes the cause.
            var why = failed.GetBaseException().Message.TrimEnd('.');
            throw spm is null
                ? Silent(why, $"no answer from {Node}: {why}. "
                    + (failed is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                        ? "Another machine's node needs a token from 'spm access add' in SPM_TOKEN. "
                            + "If the node has no TLS or runs with --insecure-listen, use http://HOST:PORT."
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

    async ValueTask<Stream> ConnectAsync(DnsEndPoint host, CancellationToken stop)
    {
        var stream = await NodeSocket.ConnectAsync(host, stop);
        if (Locality.IsElsewhere(((NetworkStream)stream).Socket))
        {
            hasLeftMachine = true;
        }
        return stream;
    }

    static async Task<T> RetryAsync<T>(Task<T> first, Func<Task<T>> attempt)
    {
        var attempts = 0;
        return await new ResiliencePipelineBuilder().AddRetry(new RetryStrategyOptions
        {
            ShouldHandle = new PredicateBuilder()
                .Handle<HttpRequestException>(failed => failed.StatusCode is null && !IsUnanswered(failed)).Handle<SocketException>(),
            MaxRetryAttempts = 3,
            Delay = TimeSpan.FromMilliseconds(100),
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
        }).Build().ExecuteAsync(async _ => await (attempts++ == 0 ? first : attempt()));
    }

    /// <summary>Follows redirects explicitly, to report which host did not respond and to detect a node that redirects to itself.</summary>
    async Task<HttpResponseMessage> SendAsync(Func<HttpRequestMessage> ask, Action<Uri> sentOn, bool streams, CancellationToken stop)
    {
        Uri? next = null;
        for (var redirects = 0; ; redirects++)
        {
            using var request = ask();
            request.RequestUri = next ?? request.RequestUri;
            var response = await http.SendAsync(
                request, streams ? HttpCompletionOption.ResponseHeadersRead : HttpCompletionOption.ResponseContentRead, stop);
            if (NextOf(response) is not { } there || redirects == MaxRedirects)
            {
                return response;
            }
            var asked = response.RequestMessage?.RequestUri ?? next ?? http.BaseAddress!;
            response.Dispose();
            if (isForeign)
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

    /// <returns>The redirect target; null if the response is final.</returns>
    static Uri? NextOf(HttpResponseMessage response)
    {
        if (response.StatusCode is not (HttpStatusCode.TemporaryRedirect or HttpStatusCode.PermanentRedirect) || response.Headers.Location is not { } location
            || response.RequestMessage?.RequestUri is not { } asked)
        {
            return null;
        }
        var next = new Uri(asked, location);
        // Never follow a redirect from HTTPS to HTTP.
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
        TransportError = why, NeverSent = neverSent, SilentNode = known is null ? Node : null,
        Reason = known is null ? null : FailoverReasons.SpmLost,
    };

    /// <summary>
    /// Builds the error for an unresponsive SPM. The node that redirected the request knows the SPM's name and last renewal.
    /// </summary>
    async Task<Refusal> SpmSilenceAsync(Uri spm, string why)
    {
        var url = DomainPath.NodeOf(spm);
        StatusReply? status = null;
        try
        {
            using var limit = new CancellationTokenSource(NodeSocket.AnswerLimit);
            status = await http.GetFromJsonAsync("v1/status", GeneratedJson.Of<StatusReply>(), limit.Token);
        }
        catch (Exception unknown) when (unknown is HttpRequestException or SocketException or JsonException or OperationCanceledException or NotSupportedException)
        {
            // Report the error without these details.
        }
        return new Refusal(RefusalCode.Unavailable, SpmSilence.Of(status, url).Describe(why))
        {
            TransportError = why, Reason = FailoverReasons.SpmLost,
        };
    }

    public static async Task<Refusal> RefusalOfAsync(HttpResponseMessage response)
    {
        try
        {
            if (await response.Content.ReadFromJsonAsync(GeneratedJson.Of<ErrorReply>()) is { } error
                && Enum.TryParse<RefusalCode>(error.Code, ignoreCase: true, out var code))
            {
                return new Refusal(code, error.Error)
                {
                    Reason = error.Reason, Host = error.Host, IsUnknownRoute = response.StatusCode == HttpStatusCode.MethodNotAllowed,
                };
            }
        }
        catch (JsonException)
        {
            // The response is not from a node, but from a proxy or another service at this address.
        }
        var isUnknown = response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed;
        return new Refusal(
            RefusalCode.Unavailable,
            $"{response.RequestMessage?.RequestUri} returned {(int)response.StatusCode} without an spm error message: "
            + $"is that a node{(isUnknown ? ", and not older than this program" : "")}?") { IsUnknownRoute = isUnknown };
    }
}
