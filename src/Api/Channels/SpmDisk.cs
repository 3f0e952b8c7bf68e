namespace OvirtSpm.Api.Channels;

/// <summary>A transfer on the SPM's own host.</summary>
sealed class SpmDisk(INodeService node, TransferReply transfer) : IChannelDisk
{
    public long SizeBytes => transfer.SizeBytes;

    public Task TransferAsync(DiskPiece piece) => transfer.Kind == "upload"
        ? node.Transfers.Upload(transfer.Transfer).WriteAsync(piece, CancellationToken.None)
        : node.Transfers.Download(transfer.Transfer).ReadAsync(piece);

    public Task AbandonAsync() => Task.FromResult(node.Tasks.Cancel(transfer.Transfer));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
