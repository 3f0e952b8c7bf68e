using System.IO.Compression;
using System.Text;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Web;

/// <summary>Streams changes to one viewer as server-sent events.</summary>
static class LiveStream
{
    /// <summary>A delay that batches updates, because several polls often complete together.</summary>
    static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The keepalive interval. It lets both ends detect a dead connection.</summary>
    static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(2);

    /// <param name="first">The initial row, which is specific to this viewer.</param>
    public static async Task SendAsync(HttpContext context, LiveViewers viewers, string first)
    {
        // On shutdown, the server waits for open requests. Close the stream so that it does not delay that.
        var closing = context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, closing);
        context.Response.ContentType = "text/event-stream";
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        var readings = viewers.Enter();
        try
        {
            await using var body = Compress(context);
            await WriteAsync(body, first, ended.Token);
            for (var seen = 0L; !ended.IsCancellationRequested && !readings.IsStuck;)
            {
                await Task.WhenAny(readings.Rows.NewsSince(seen), Task.Delay(KeepAliveInterval, ended.Token));
                await Task.Delay(BatchDelay, ended.Token);
                (seen, var news) = readings.Since(seen);
                await WriteAsync(body, news, ended.Token);
            }
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            // The user closed the page, or the node is stopping.
        }
        finally
        {
            _ = viewers.LeaveAsync();
        }
    }

    /// <remarks>
    /// With thousands of volumes, gzip reduces the first message to a tenth. The stream has no secret that a compression side channel could
    /// leak.
    /// </remarks>
    static Stream Compress(HttpContext context)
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
