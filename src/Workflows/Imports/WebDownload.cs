using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using OvirtSpm.Qemu;
using Polly;
using Polly.Retry;

namespace OvirtSpm.Workflows.Imports;

/// <summary>A file on a web server as one stream. A broken connection is resumed, provided that the file has not changed.</summary>
/// <param name="isVerified">The caller compares a checksum, so a redirect may lead from https to http.</param>
sealed partial class WebDownload(Uri address, bool isVerified = false) : ForwardStream
{
    const int MaxRedirects = 50;

    static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(1);

    /// <summary>A wrong address fails within a second; a download that has begun gets a minute to continue.</summary>
    static readonly ResiliencePipeline opening = Retrying(2), resuming = Retrying(8);

    readonly HttpClient http = new(new SocketsHttpHandler { AllowAutoRedirect = false, Proxy = ProxyRules.FromEnvironment })
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };
    readonly IncrementalHash received = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    readonly HashSet<string> mirrors = [];
    HttpResponseMessage? response;
    Stream? body;
    RangeConditionHeaderValue? version;
    long position;

    public string Name => NameOf(address);

    public long? SizeBytes { get; private set; }

    public bool IsWebPage => response?.Content.Headers.ContentType?.MediaType == "text/html";

    /// <summary>The compression that the server declares, which is either the file's own or was added for the transfer.</summary>
    public string? ContentEncoding => response?.Content.Headers.ContentEncoding.Select(coding => coding.ToLowerInvariant())
        .FirstOrDefault(coding => coding is "gzip" or "x-gzip" or "zstd" or "br" or "deflate" or "compress");

    /// <summary>Whether the end of the file is indistinguishable from a lost connection.</summary>
    public bool IsOpenEnded => SizeBytes is null && response?.Headers.TransferEncodingChunked != true;

    /// <summary>The URL without its credentials and its query, which may contain a signature.</summary>
    public static string NameOf(Uri web) => web.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    /// <summary>Removes the credentials from the addresses in a text.</summary>
    public static string Redact(string text) => Login().Replace(text, "");

    /// <returns>Null for a path or another scheme.</returns>
    public static Uri? AddressOf(string typed) => typed.Trim().ToLowerInvariant().Split("://") is not ["http" or "https", _, ..] ? null
        : Uri.TryCreate(typed.Trim(), UriKind.Absolute, out var parsed) ? parsed
        : throw Refusal.Invalid("the web address is not valid: use https://HOST/PATH. In a password, write '/' as %2F and '@' as %40.");

    /// <summary>Reads the response's headers.</summary>
    public async Task OpenAsync(CancellationToken stop) => await ReadAsync(opening, Memory<byte>.Empty, stop);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        ReadAsync(resuming, buffer, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        response?.Dispose();
        http.Dispose();
        received.Dispose();
        base.Dispose(disposing);
    }

    static ResiliencePipeline Retrying(int retries) => new ResiliencePipelineBuilder().AddRetry(new RetryStrategyOptions
    {
        ShouldHandle = new PredicateBuilder().Handle<Exception>(IsTransient),
        MaxRetryAttempts = retries, Delay = TimeSpan.FromMilliseconds(250), BackoffType = DelayBackoffType.Exponential,
    }).Build();

    static bool IsTransient(Exception failed) => failed is IOException or HttpRequestException or OperationCanceledException;

    async ValueTask<int> ReadAsync(ResiliencePipeline retries, Memory<byte> buffer, CancellationToken stop)
    {
        try
        {
            return await retries.ExecuteAsync(token => ReadOnceAsync(buffer, token), stop);
        }
        catch (Exception failed) when (IsTransient(failed) && !stop.IsCancellationRequested)
        {
            var why = failed is OperationCanceledException ? "the server does not respond"
                : Redact(failed.GetBaseException().Message).TrimEnd('.');
            throw Refusal.Unavailable($"{Name} {(position > 0 ? $"was cut off after {position} bytes" : "cannot be downloaded")}: {why}. "
                + (failed is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                    ? "Check the server's certificate; add a private CA with update-ca-certificates."
                    : $"Check the address, the network and the variable {address.Scheme}_proxy, then try again."));
        }
    }

    async ValueTask<int> ReadOnceAsync(Memory<byte> buffer, CancellationToken stop)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(stop);
        silence.CancelAfter(SilenceLimit);
        // The body field stays null if this attempt fails, so that the next one reconnects.
        var stream = Interlocked.Exchange(ref body, null) ?? await ConnectAsync(silence);
        var count = buffer.IsEmpty ? 0 : await stream.ReadAsync(buffer, silence.Token);
        if (count == 0 && !buffer.IsEmpty && position < SizeBytes)
        {
            throw new IOException("the server closed the connection");
        }
        received.AppendData(buffer.Span[..count]);
        (body, position) = (stream, position + count);
        return count;
    }

    /// <remarks>Always starts at the original address, because the target of an earlier redirect may have expired.</remarks>
    async Task<(HttpResponseMessage Response, Uri From)> FollowRedirectsAsync(CancellationToken stop)
    {
        var target = address;
        for (var count = 0; count < MaxRedirects; count++)
        {
            using var request = RequestFor(target);
            var reply = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, stop);
            if ((int)reply.StatusCode is < 300 or > 399 || !Uri.TryCreate(target, reply.Headers.Location, out var next))
            {
                return (reply, target);
            }
            reply.Dispose();
            target = next.Scheme == "https" || next.Scheme == "http" && (isVerified || target.Scheme == "http") ? next
                : throw Refusal.Unavailable($"{Name} redirects to {NameOf(next)}, which is not https. "
                    + (next.Scheme == "http" ? "Specify the checksum itself with --checksum to allow that." : "Download it separately."));
        }
        throw Refusal.Unavailable($"{Name} cannot be downloaded: the server redirects in a loop. Check the address.");
    }

    HttpRequestMessage RequestFor(Uri target)
    {
        var request = new HttpRequestMessage(HttpMethod.Get, target);
        request.Headers.UserAgent.ParseAdd("ovirt-spm");
        request.Headers.AcceptEncoding.ParseAdd("identity");
        // The login goes to no other server, and never from https to http.
        var isSameServer = target.Authority == address.Authority && (target.Scheme == address.Scheme || target.Scheme == "https");
        if (isSameServer && Uri.UnescapeDataString(address.UserInfo) is { Length: > 0 } login)
        {
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        }
        if (position > 0 && version is not null && SizeBytes is not null)
        {
            (request.Headers.Range, request.Headers.IfRange) = (new RangeHeaderValue(position, null), version);
        }
        return request;
    }

    async Task<Stream> ConnectAsync(CancellationTokenSource silence)
    {
        response?.Dispose();
        (response, var from) = await FollowRedirectsAsync(silence.Token);
        var (stream, content) = (await response.Content.ReadAsStreamAsync(silence.Token), response.Content.Headers);
        var current = response.Headers.ETag is { IsWeak: false } tag ? new RangeConditionHeaderValue(tag)
            : content.LastModified is { } time ? new RangeConditionHeaderValue(time) : null;
        switch (response.StatusCode)
        {
            case HttpStatusCode.OK when position > 0 && content.ContentLength < SizeBytes:
                // A file that is being written again begins with the same bytes.
                throw Changed();
            case HttpStatusCode.OK:
                await SkipReceivedAsync(stream, silence);
                (version, SizeBytes) = (current, content.ContentLength ?? SizeBytes);
                return stream;
            case HttpStatusCode.PartialContent
                when Equals(current, version) && content.ContentRange is { } range && (range.From, range.Length) == (position, SizeBytes):
                return stream;
            case HttpStatusCode.PartialContent or HttpStatusCode.RequestedRangeNotSatisfiable:
                // The range is from another mirror or another file, so the next attempt starts over and compares the bytes already
                // received.
                version = null;
                throw new IOException("the server returned a wrong part of the file");
            case >= HttpStatusCode.InternalServerError or HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests:
                throw new IOException($"the server returned {(int)response.StatusCode} {response.ReasonPhrase}");
            case HttpStatusCode.NotFound when from.Authority != address.Authority && mirrors.Add(from.Authority):
                // The redirector may choose another mirror next time.
                throw new IOException($"the mirror {from.Authority} does not have the file");
            case var status:
                var proxy = from.Scheme == "http" ? ProxyRules.FromEnvironment.GetProxy(from) : null;
                throw new Refusal(status == HttpStatusCode.NotFound ? RefusalCode.NotFound : RefusalCode.Unavailable,
                    $"{Name} cannot be downloaded: the server returned {(int)status} {response.ReasonPhrase}"
                    + (proxy is not null ? $" through the proxy {proxy.Authority}. Check the address, http_proxy and no_proxy."
                        : status == HttpStatusCode.Unauthorized ? ". Check the user name and password." : ". Check the address."));
        }
    }

    Refusal Changed() => Refusal.Conflict($"{Name} changed on the server during the download. Nothing was imported; repeat the command.");

    [GeneratedRegex("(?<=://).*@")]
    private static partial Regex Login();

    /// <summary>Skips the part already received when the server resends the whole file, and verifies that it is unchanged.</summary>
    async Task SkipReceivedAsync(Stream stream, CancellationTokenSource silence)
    {
        using var again = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[64 << 10];
        for (long left = position, count = 1; left > 0 && count > 0; left -= count)
        {
            silence.CancelAfter(SilenceLimit);
            count = await stream.ReadAsync(buffer.AsMemory(0, (int)Math.Min(left, buffer.Length)), silence.Token);
            again.AppendData(buffer, 0, (int)count);
        }
        if (!again.GetCurrentHash().SequenceEqual(received.GetCurrentHash()))
        {
            throw Changed();
        }
    }
}
