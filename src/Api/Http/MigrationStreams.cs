namespace OvirtSpm.Api.Http;

/// <summary>G12: the two connections that the nodes carry for a migration.</summary>
static class MigrationStreams
{
    public const string Libvirt = "libvirt", Memory = "memory";

    /// <summary>More than a Unix socket holds, so that one read empties it.</summary>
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

    static async Task CopyAsync(Stream from, Stream to, Func<Task>? beforeWrite, CancellationToken stop)
    {
        var buffer = new byte[BufferBytes];
        while (await from.ReadAsync(buffer, stop) is > 0 and var count)
        {
            await (beforeWrite?.Invoke() ?? Task.CompletedTask);
            await to.WriteAsync(buffer.AsMemory(0, count), stop);
        }
    }
}
