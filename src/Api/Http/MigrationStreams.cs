namespace OvirtSpm.Api.Http;

/// <summary>G12: the two connections that the nodes carry for a migration.</summary>
static class MigrationStreams
{
    public const string Libvirt = "libvirt", Memory = "memory";

    /// <summary>About what a Unix socket holds.</summary>
    const int BufferBytes = 256 << 10;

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
