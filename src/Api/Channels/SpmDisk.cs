namespace OvirtSpm.Api.Channels;

/// <summary>A transfer on the SPM's own host.</summary>
sealed class SpmDisk(IDiskTransfers transfers, TransferReply transfer) : IChannelDisk
{
    public long SizeBytes => transfer.SizeBytes;

    public Task TransferAsync(DiskPiece piece) => transfer.Kind == "upload"
        ? transfers.Upload(transfer.Transfer).WriteAsync(piece, CancellationToken.None)
        : piece.ForDataAsync(transfers.Download(transfer.Transfer).ReadAsync);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
