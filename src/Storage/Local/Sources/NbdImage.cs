using System.Net;
using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Presents an NBD export as an image file of the declared format.</summary>
/// <remarks>
/// QEMU's tools read the export through a socket of this process, as they read files, because they run as an unprivileged user.
/// </remarks>
sealed class NbdImage : IImageFile
{
    const int DefaultPort = 10809;

    static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(20);

    readonly NbdClient client;
    readonly NbdMap map;

    NbdImage(NbdClient client, NbdMap map) => (this.client, this.map) = (client, map);

    public long SizeBytes => client.SizeBytes;

    /// <summary>The first read error; null if there was none.</summary>
    public string? Failure { get; private set; }

    /// <exception cref="Refusal">The address is not a valid NBD URL.</exception>
    public static (EndPoint Place, string Export) Read(TemplateAddress address)
    {
        var export = address.Path.StartsWith('/') ? address.Path[1..] : address.Path;
        if (address is { Scheme: "nbd", Host.Length: > 0, User: "", Query: "" })
        {
            return (new DnsEndPoint(Uri.UnescapeDataString(address.Host.Trim('[', ']')), address.Port ?? DefaultPort), export);
        }
        if (address is { Scheme: "nbd+unix", Host: "", User: "", Port: null } && address.Query.StartsWith("socket=", StringComparison.Ordinal)
            && Uri.UnescapeDataString(address.Query[7..]) is ['/', ..] path)
        {
            try
            {
                return (new UnixDomainSocketEndPoint(path), export);
            }
            catch (ArgumentOutOfRangeException)
            {
                throw Refusal.Invalid(
                    $"'{address.Shown}' names a socket that cannot be opened: its path is longer than 107 bytes. Use a shorter path.");
            }
        }
        throw Refusal.Invalid(
            $"'{address.Shown}' is not the address of an NBD export: use nbd://HOST[:PORT]/EXPORT or nbd+unix:///EXPORT?socket=/PATH.");
    }

    /// <param name="shown">The address without passwords, for messages.</param>
    /// <exception cref="Refusal">The server does not respond, or the export does not exist.</exception>
    public static async Task<NbdImage> OpenAsync(TemplateAddress address, string shown, TimeProvider clock, CancellationToken stop)
    {
        var (place, export) = Read(address);
        using var limit = new CancellationTokenSource(ConnectTimeout, clock);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        NbdClient? client = null;
        try
        {
            client = await NbdClient.ConnectAsync(place, place is DnsEndPoint far ? $"{far.Host}, port {far.Port}" : $"{place}", export, withMap: true, ended.Token);
            return new NbdImage(client, await NbdMap.ReadAsync(client, stop));
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException)
        {
            await (client?.DisposeAsync() ?? ValueTask.CompletedTask);
            stop.ThrowIfCancellationRequested();
            throw Refusal.Unavailable($"{shown} cannot be reached: "
                + $"{(failed is IOException ? failed.Message : $"no response within {ConnectTimeout.TotalSeconds:0} s")}. Is the server "
                + "running there, with this export?");
        }
    }

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        var (before, after) = (offsetBytes % client.BlockBytes, -(offsetBytes + buffer.Length) & (client.BlockBytes - 1));
        // Image headers are read at arbitrary offsets, so align the request to the server's block size.
        var whole = before + after == 0 ? buffer : new byte[before + buffer.Length + after];
        try
        {
            if (await client.ReadAsync(offsetBytes - before, whole, CancellationToken.None) is > 0 and var error)
            {
                throw new IOException($"its server returned error {error} at {offsetBytes}");
            }
            if (before + after > 0)
            {
                whole.Slice((int)before, buffer.Length).CopyTo(buffer);
            }
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException or ObjectDisposedException)
        {
            Failure ??= failed.Message;
            throw new IOException(failed.Message, failed);
        }
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes) => map.RunAt(offsetBytes);

    /// <summary>May be called during a read, which then fails.</summary>
    public void Dispose() => client.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
