using System.Net;
using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>What an NBD server exports, as if it were a file of this host: raw, or an image of the format that was declared.</summary>
/// <remarks>QEMU's tools read it through a socket of ours, as they read files: they run as a user who reaches nothing else.</remarks>
sealed class NbdImage : IImageFile
{
    const int UsualPort = 10809;

    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(20);

    readonly NbdClient client;
    readonly NbdMap map;

    NbdImage(NbdClient client, NbdMap map) => (this.client, this.map) = (client, map);

    public long SizeBytes => client.SizeBytes;

    /// <summary>Why something could not be read; null when everything could.</summary>
    public string? Failure { get; private set; }

    /// <exception cref="Refusal">It has no export, no host or no socket.</exception>
    public static (EndPoint Place, string Export) Read(TemplateAddress address)
    {
        var export = address.Path.StartsWith('/') ? address.Path[1..] : address.Path;
        if (address is { Scheme: "nbd", Host.Length: > 0, User: "", Query: "" })
        {
            return (new DnsEndPoint(Uri.UnescapeDataString(address.Host.Trim('[', ']')), address.Port ?? UsualPort), export);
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

    /// <param name="shown">The address for people.</param>
    /// <exception cref="Refusal">Nobody answers, or there is no such export.</exception>
    public static async Task<NbdImage> OpenAsync(TemplateAddress address, string shown, TimeProvider clock, CancellationToken stop)
    {
        var (place, export) = Read(address);
        using var limit = new CancellationTokenSource(AnswerLimit, clock);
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
                + $"{(failed is IOException ? failed.Message : $"no response within {AnswerLimit.TotalSeconds:0} s")}. Is the server "
                + "running there, with this export?");
        }
    }

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        var (before, after) = (offsetBytes % client.BlockBytes, -(offsetBytes + buffer.Length) & (client.BlockBytes - 1));
        // Headers are read to the byte.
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

    /// <summary>Also while it is read: who reads then is told that it ended.</summary>
    public void Dispose() => client.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
