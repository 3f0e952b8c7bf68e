using System.IO.Compression;
using System.Text;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Web;

/// <summary>Sends one looker what changes, as server-sent events.</summary>
static class LiveStream
{
    /// <summary>Several readings often end together.</summary>
    static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(100);

    /// <summary>Something comes at least so often: a connection that is gone is noticed at both ends, and so is a token that was taken back.</summary>
    static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(10);

    /// <param name="first">A row for this looker alone.</param>
    /// <param name="mayLook">Asked again and again: a stream lasts for days.</param>
    public static async Task SendAsync(HttpContext context, LiveReadings readings, string first, Func<ValueTask<bool>> mayLook)
    {
        // The API ends last, and waits for requests under way: this one is not worth waiting for.
        var closing = context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, closing);
        context.Response.ContentType = "text/event-stream";
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        try
        {
            await using var body = Pack(context);
            await WriteAsync(body, first, ended.Token);
            using var looking = readings.Look();
            for (var seen = 0L; !ended.IsCancellationRequested;)
            {
                await Task.WhenAny(readings.Rows.NewsSince(seen), Task.Delay(LongestSilence, ended.Token));
                if (!await mayLook())
                {
                    return;
                }
                await Task.Delay(Gathering, ended.Token);
                (seen, var news) = readings.Rows.Since(seen);
                await WriteAsync(body, news, ended.Token);
            }
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            // He closed the page, or the node ends.
        }
    }

    /// <remarks>With thousands of volumes the first message is a tenth of its size. No secret is in it that a guess of somebody else could be packed with.</remarks>
    static Stream Pack(HttpContext context)
    {
        if (!context.Request.Headers.AcceptEncoding.ToString().Contains("gzip", StringComparison.Ordinal))
        {
            return context.Response.Body;
        }
        context.Response.Headers.ContentEncoding = "gzip";
        return new GZipStream(context.Response.Body, CompressionLevel.Fastest);
    }

    static async Task WriteAsync(Stream body, string? text, CancellationToken stop)
    {
        await body.WriteAsync(Encoding.UTF8.GetBytes(text is null ? ":\n\n" : $"data: {text}\n\n"), stop);
        await body.FlushAsync(stop);
    }
}
