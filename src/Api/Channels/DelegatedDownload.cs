namespace OvirtSpm.Api.Channels;

/// <summary>A download that this host reads from the storage, while the SPM keeps the volumes from changing.</summary>
sealed class DelegatedDownload(IRawDisk disk, DelegationStep ask) : IChannelDisk
{
    public long SizeBytes => disk.SizeBytes;

    public async Task TransferAsync(DiskPiece piece)
    {
        try
        {
            await disk.ReadAsync(piece);
        }
        finally
        {
            // R55: the data, or the error, counts only if the SPM still had the download open after the read.
            await ask(DelegationSteps.Confirm);
        }
    }

    public Task AbandonAsync() => ask(DelegationSteps.Abandon);

    public ValueTask DisposeAsync() => disk.DisposeAsync();
}
