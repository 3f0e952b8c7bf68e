using System.Net.Sockets;

namespace OvirtSpm.Guests.Migrations;

/// <summary>G12: the source's end of a tunnel. libvirt itself connects to both sockets, so only root needs to reach them.</summary>
/// <param name="settling">Acts before libvirt's messages leave, and before libvirt learns that its connection has ended.</param>
sealed class SourceTunnel(TunnelClient destination, Guid id, SourceSettling settling) : IAsyncDisposable
{
    readonly CancellationTokenSource closed = new();
    readonly Dictionary<string, Task> streams = [];

    /// <summary>Why a stream has failed at the destination. libvirt would only report a closed socket.</summary>
    public string? Failure { get; private set; }

    /// <summary>Completes once libvirt's connection has ended.</summary>
    public Task Ended => streams[MigrationStreams.Libvirt];

    /// <returns>The path of a socket that accepts one connection.</returns>
    public string Listen(string stream)
    {
        MigrationHost.CreateSocketFolder(id);
        var path = MigrationHost.SocketOf(id, stream);
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen(1);
        streams.Add(stream, CarryAsync(listener, stream));
        return path;
    }

    public Task CutAsync() => closed.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await CutAsync();
        await Task.WhenAll(streams.Values);
        closed.Dispose();
    }

    async Task CarryAsync(Socket listener, string stream)
    {
        try
        {
            using (listener)
            {
                await using var local = new NetworkStream(await listener.AcceptAsync(closed.Token), ownsSocket: true);
                await CarryAsync(local, stream);
            }
        }
        catch (OperationCanceledException)
        {
            // libvirt has not connected.
        }
    }

    async Task CarryAsync(NetworkStream local, string stream)
    {
        var isLibvirt = stream == MigrationStreams.Libvirt;
        try
        {
            await using var remote = await destination.OpenAsync(id, stream, closed.Token);
            if (await Tunnel.JoinAsync(local, remote, isLibvirt ? settling.BeforeSendAsync : null, closed.Token) && isLibvirt
                && !closed.IsCancellationRequested)
            {
                Failure ??= "the connection to its node or its libvirt has broken";
            }
        }
        catch (Exception failed) when (failed is Refusal or HttpRequestException or IOException or SocketException)
        {
            Failure ??= failed.GetBaseException().Message;
        }
        await (isLibvirt ? settling.BeforeCutAsync() : Task.CompletedTask);
    }
}
