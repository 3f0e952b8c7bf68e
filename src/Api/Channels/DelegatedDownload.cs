using OvirtSpm.Coordination;

namespace OvirtSpm.Api.Channels;

/// <summary>A download that this host reads from the storage, while the SPM keeps the volumes from changing.</summary>
sealed class DelegatedDownload(IRawDisk disk, DelegationStep ask) : IChannelDisk
{
    static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(10);

    readonly CancellationTokenSource ending = new();
    Task keeping = Task.CompletedTask;

    public long SizeBytes => disk.SizeBytes;

    public static DelegatedDownload Start(IRawDisk disk, DelegationStep ask, TimeProvider clock)
    {
        var download = new DelegatedDownload(disk, ask);
        download.keeping = download.KeepAliveAsync(clock);
        return download;
    }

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

    public async ValueTask DisposeAsync()
    {
        ending.Cancel();
        await keeping;
        await disk.DisposeAsync();
    }

    /// <summary>Ignores failures, because the confirmation of the next read reports them to the client.</summary>
    async Task KeepAliveAsync(TimeProvider clock)
    {
        while (!ending.IsCancellationRequested)
        {
            await Task.WhenAny(ask(DelegationSteps.KeepAlive));
            await Pause.ForAsync(KeepAliveInterval, clock, ending.Token);
        }
        // The client may need a while to write its file, before it finishes the download.
        await Task.WhenAny(ask(DelegationSteps.Complete));
    }
}
