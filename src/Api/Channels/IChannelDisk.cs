namespace OvirtSpm.Api.Channels;

/// <summary>The disk behind a channel: the volume of an upload, or the chain of a download.</summary>
interface IChannelDisk : IAsyncDisposable
{
    long SizeBytes { get; }

    /// <summary>Writes the piece to an upload, or fills it from a download.</summary>
    Task TransferAsync(DiskPiece piece);

    /// <summary>Called after the last piece, before the client finishes the transfer at the SPM.</summary>
    Task CompleteAsync() => Task.CompletedTask;

    /// <summary>Cancels the transfer of a command that has died, so that the SPM need not wait for its idle limit.</summary>
    Task AbandonAsync();
}
