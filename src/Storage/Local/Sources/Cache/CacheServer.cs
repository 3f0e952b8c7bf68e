using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>The main routine of the process that serves one template to all linked volumes on this host.</summary>
static class CacheServer
{
    /// <summary>The lock file that the process holds while it runs.</summary>
    public static string LockOf(string cache) => cache + ".lock";

    /// <summary>The file that identifies the process. It is separate because other processes cannot read a held lock file.</summary>
    public static string OwnerOf(string cache) => cache + ".owner";

    /// <param name="ready">Called once the socket accepts connections.</param>
    /// <exception cref="Refusal">Another process serves the template, or its source is unavailable and there is no cache file.</exception>
    public static async Task RunAsync(CacheOrder order, ITemplateSources sources, IVolumeServer server, TimeProvider clock, ILogger log, Func<Task> ready, CancellationToken stop)
    {
        using var alone = await LockAsync(order, stop);
        PieceFile? known = null;
        await using var source = new PieceSource(ended => sources.OpenAsync(order.From, ended), () => known?.Edition, clock);
        using var file = known = await OpenAsync(order, source, failed => log.LogWarning("template {Template}: {Problem}", order.Template, failed.Message), stop);
        var cache = new TemplateCache(file, source, log);
        await using var served = server.Serve(order.Socket, cache);
        await ready();
        try
        {
            await new BackgroundFetch(cache, file, source, clock, log).RunAsync(stop);
            await Task.Delay(Timeout.InfiniteTimeSpan, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Record the fetched pieces before exiting, so that they need not be fetched again.
            await file.WhenMarkedAsync();
        }
    }

    static async Task<FileStream> LockAsync(CacheOrder order, CancellationToken stop)
    {
        for (var tries = 10; ; tries--)
        {
            try
            {
                var held = LockFile.Take(LockOf(order.Cache));
                File.WriteAllText(OwnerOf(order.Cache), $"{ProcessIdentity.Own}");
                return held;
            }
            catch (IOException) when (tries > 0)
            {
                // Retry briefly, in case the lock's previous holder is still exiting.
                await Task.Delay(TimeSpan.FromMilliseconds(50), stop);
            }
            catch (IOException)
            {
                throw Refusal.Conflict($"another process is already serving template {order.Template}: {LockOf(order.Cache)} is locked.");
            }
        }
    }

    static async Task<PieceFile> OpenAsync(CacheOrder order, PieceSource source, Action<Exception> failed, CancellationToken stop)
    {
        if (PieceFile.TryOpen(order.Cache, failed) is { } there)
        {
            return there.Template == order.Template ? there
                : throw Refusal.Conflict($"{order.Cache} belongs to another template. Move it away.");
        }
        var (size, edition) = await source.AskAsync((pieces, _) => Task.FromResult((pieces.SizeBytes, pieces.Edition)), stop);
        PieceFile.Create(order.Cache, order.Template, size, edition);
        return PieceFile.TryOpen(order.Cache, failed) ?? throw new IOException($"{order.Cache} was just written, but cannot be read back.");
    }
}
