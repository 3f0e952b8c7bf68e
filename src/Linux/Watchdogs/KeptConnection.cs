using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>R21: keeps the connection to a watchdog daemon open across a crash, so that the restarted node can disarm it.</summary>
/// <remarks>
/// Both systemd's descriptor store and a keeper process hold the connection; either suffices, and neither feeds the watchdog. The store
/// survives a kill of the whole control group. The keeper works without systemd, and survives a stop of the unit. If both fail, a crash
/// resets the host, which is safe.
/// </remarks>
/// <param name="name">
/// The name to store the connection under. It includes the domain and host id, because R7's lock covers only their writes.
/// </param>
public sealed class KeptConnection(string directory, string name, ILogger log)
{
    const int SHUT_RDWR = 2;

    readonly KeeperProcess keeper = new(Path.Combine(directory, $"{name}.pid"));

    /// <summary>Hands the socket to systemd and the keeper process. Call this before the watchdog is armed through it.</summary>
    public void Keep(Socket socket)
    {
        Try(() => DescriptorStore.Add(name, (int)socket.Handle));
        Try(() => keeper.Start((int)socket.Handle));
    }

    /// <summary>Shuts the connection down, even if other processes still have it open.</summary>
    public void Close(Socket socket)
    {
        _ = Libc.shutdown((int)socket.Handle, SHUT_RDWR);
        Forget();
    }

    /// <summary>Disarms and closes the connection left by a crashed node. The caller must hold the lock of R7.</summary>
    /// <returns>False if a connection was left but cannot be retrieved.</returns>
    public bool Recover(Action<Socket> disarm)
    {
        var (descriptors, wasKept) = (DescriptorStore.Take(name), false);
        Try(() =>
        {
            wasKept = keeper.Recorded is not null;
            descriptors.AddRange(keeper.Take() is { } kept ? [kept] : []);
        });
        foreach (var descriptor in descriptors)
        {
            // .NET rejects synchronous calls on an inherited non-blocking socket.
            using var socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)) { Blocking = true, SendTimeout = 2000 };
            try
            {
                disarm(socket);
                log.Info("disarmed the watchdog that the previous process of this node left armed");
            }
            catch (SocketException failed) when (failed.SocketErrorCode is SocketError.Shutdown or SocketError.NotConnected)
            {
                // The connection was already shut down through its other copy, or was never established.
            }
            catch (SocketException failed)
            {
                log.Error($"the watchdog daemon did not confirm that it is disarmed, and may reset this host: {failed.Message}");
            }
            _ = Libc.shutdown(descriptor, SHUT_RDWR);
        }
        Forget();
        return !wasKept || descriptors.Count > 0;
    }

    void Forget()
    {
        Try(keeper.Stop);
        Try(() => DescriptorStore.Remove(name));
    }

    void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception failed) when (failed is IOException or SocketException or UnauthorizedAccessException)
        {
            log.Warn($"the watchdog connection may not survive a crash of this node, which then resets the host: {failed.Message}");
        }
    }
}
