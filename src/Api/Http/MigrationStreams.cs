namespace OvirtSpm.Api.Http;

/// <summary>G12: the two connections that the nodes carry for a migration.</summary>
static class MigrationStreams
{
    public const string Libvirt = "libvirt", Memory = "memory";

    /// <summary>More than a Unix socket holds, so that one read empties it.</summary>
    const int BufferBytes = 256 << 10;

    /// <summary>Copies in both directions until one has ended. Both programs notice a broken connection by themselves.</summary>
    /// <returns>Whether the remote side has ended first.</returns>
    public static async Task<bool> JoinAsync(Stream local, Stream remote, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] copies = [local.CopyToAsync(remote, BufferBytes, ended.Token), remote.CopyToAsync(local, BufferBytes, ended.Token)];
        var first = await Task.WhenAny(copies);
        await ended.CancelAsync();
        await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return first == copies[1];
    }
}
