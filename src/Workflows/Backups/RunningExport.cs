using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Workflows.Backups;

/// <summary>One disk of a running backup task, and the way to its NBD server.</summary>
/// <param name="Node">A client that reaches the task's node.</param>
/// <param name="Domain">The survey of the guest's host.</param>
sealed record RunningExport(BackupExport Disk, NodeClient Node, string Task, DomainSurvey Domain)
{
    /// <param name="context">The meta context for block status; null for <c>base:allocation</c>.</param>
    public async Task<NbdClient> ConnectAsync(string? context, CancellationToken stop)
    {
        var stream = await TryOpenSocketAsync(stop) ?? await OpenThroughNodesAsync(stop);
        var client = await NbdClient.OpenAsync(stream, Disk.Socket, Disk.Volume, withMap: true, context, stop);
        if (client.HasMap && client.SizeBytes >= Disk.SizeBytes)
        {
            return client;
        }
        await client.DisposeAsync();
        throw Refusal.Conflict($"the NBD server at {Disk.Socket} does not export the backup of volume {Disk.Volume}.");
    }

    /// <returns>Null if the socket is on another machine, or if this user may not open it.</returns>
    async Task<Stream?> TryOpenSocketAsync(CancellationToken stop)
    {
        if (Domain.On is not null)
        {
            return null;
        }
        try
        {
            return await NodeSocket.ConnectAsync(new UnixDomainSocketEndPoint(Disk.Socket), stop);
        }
        catch (Exception unreachable) when (unreachable is SocketException or TimeoutException or ArgumentException)
        {
            return null;
        }
    }

    async Task<Stream> OpenThroughNodesAsync(CancellationToken stop)
    {
        var host = Domain.Status.Name;
        try
        {
            return await Node.OpenBackupAsync(Task, stop);
        }
        catch (Refusal old) when (old.IsUnknownRoute)
        {
            throw Refusal.Unsupported($"no backup was written, because the node of '{host}' is too old to send one. Run the backup as "
                + "root on that host, or upgrade it.");
        }
        catch (Exception failed) when (failed is HttpRequestException or SocketException
            || failed is OperationCanceledException && !stop.IsCancellationRequested)
        {
            throw Refusal.Unavailable($"no backup was written, because the connection to '{host}' has failed: "
                + $"{failed.GetBaseException().Message.TrimEnd('.')}. Repeat the backup.");
        }
    }
}
