using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>The life of a process that serves one template to all volumes of this host that are linked to it.</summary>
static class CacheServer
{
    /// <summary>Held while it lives.</summary>
    public static string LockOf(string cache) => cache + ".lock";

    /// <summary>Says who holds the lock, which nobody else can read meanwhile.</summary>
    public static string OwnerOf(string cache) => cache + ".owner";

    /// <param name="ready">Called when it answers.</param>
    /// <exception cref="Refusal">Another one serves it, or there is neither the template nor anything that was read of it.</exception>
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
            await new FetchBehind(cache, file, source, clock, log).RunAsync(stop);
            await Task.Delay(Timeout.InfiniteTimeSpan, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // What was read is worth the moment that it takes.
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
                // Whoever looks whether it is held has it for an instant.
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
