using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OvirtSpm.Api.Http;

/// <summary>An HTTP connection that was upgraded to a stream in both directions, for a migration or a backup.</summary>
static class Tunnel
{
    const string Protocol = "spm";

    /// <summary>About what a Unix socket holds.</summary>
    const int BufferBytes = 256 << 10;

    public static void AskForUpgrade(HttpRequestMessage request)
    {
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new(Protocol));
    }

    public static bool IsRequested(HttpContext http) =>
        http.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true } && http.Request.Headers.Upgrade == Protocol;

    public static void RequireRequest(HttpContext http)
    {
        if (!IsRequested(http))
        {
            throw Refusal.Invalid($"this request must upgrade its connection. Send 'Connection: Upgrade' and 'Upgrade: {Protocol}'.");
        }
    }

    /// <summary>Upgrades the request's connection, and joins it to a stream until either ends or the server stops.</summary>
    public static async Task ServeAsync(HttpContext http, Stream local, CancellationToken stop)
    {
        var stopping = http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, stopping);
        var remote = await http.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
        await JoinAsync(local, remote, beforeSend: null, end.Token);
    }

    /// <summary>Copies in both directions until one has ended. Both programs notice a broken connection by themselves.</summary>
    /// <param name="beforeSend">Runs before each piece from the local side is passed on.</param>
    /// <returns>Whether the remote side has ended first.</returns>
    public static async Task<bool> JoinAsync(Stream local, Stream remote, Func<Task>? beforeSend, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] copies = [CopyAsync(local, remote, beforeSend, ended.Token), CopyAsync(remote, local, beforeWrite: null, ended.Token)];
        var first = await Task.WhenAny(copies);
        await ended.CancelAsync();
        await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return first == copies[1];
    }

    /// <summary>TLS yields one record at a time. Passing on all that has arrived saves system calls, and wake-ups of QEMU.</summary>
    static async Task CopyAsync(Stream from, Stream to, Func<Task>? beforeWrite, CancellationToken stop)
    {
        var (filling, spare) = (new byte[BufferBytes], new byte[BufferBytes]);
        var (start, end) = (0, 0);
        for (var reading = from.ReadAsync(filling, stop).AsTask(); await reading is > 0 and var count;)
        {
            end += count;
            var piece = filling.AsMemory(start, end - start);
            var isFull = end == BufferBytes;
            if (isFull)
            {
                (filling, spare, start, end) = (spare, filling, 0, 0);
            }
            reading = from.ReadAsync(filling.AsMemory(end), stop).AsTask();
            if (isFull || reading is not { IsCompletedSuccessfully: true, Result: > 0 })
            {
                await (beforeWrite?.Invoke() ?? Task.CompletedTask);
                await to.WriteAsync(piece, stop);
                start = end;
            }
        }
    }
}
