using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Client;

/// <summary>A read-only, point-in-time view of a volume in another domain, backed by a download from that domain's SPM.</summary>
/// <param name="name">The disk's name in error messages.</param>
sealed class RemoteDisk(NodeClient spm, TransferReply transfer, string name) : IRawDisk
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromMinutes(1);

    /// <summary>The longest wait for the remote SPM to close the download.</summary>
    static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    readonly TransferChannel channel = new(spm, spm, transfer);
    ISharedMemory? memory;
    volatile bool isBroken;

    public long SizeBytes => transfer.SizeBytes;

    /// <param name="url">Any node of the domain.</param>
    /// <param name="token">The access token; null uses <c>SPM_TOKEN</c>.</param>
    /// <exception cref="Refusal">The domain does not respond, or the volume does not exist.</exception>
    public static Task<RemoteDisk> OpenAsync(string url, string? token, string reference, string name, CancellationToken stop) => AskAsync(name, async () =>
    {
        NodeClient Connect(string address) => TokenClient.Of(
            address, token ?? Environment.GetEnvironmentVariable("SPM_TOKEN"), AnswerLimit, spm: null, isForeign: true,
            token is null ? "SPM_TOKEN" : "the part before the '@'");

        var asked = Connect(url);
        NodeClient? spm = null;
        try
        {
            var status = await asked.StatusAsync().WaitAsync(stop);
            spm = status switch
            {
                { LeaderUrl: null or "" } => throw Refusal.Unavailable(
                    "there is currently no SPM, or its address is unknown. Try again in a few seconds."),
                _ when asked.Relays(status) => asked,
                _ => Connect(status.LeaderUrl),
            };
            var id = new RequestIds(0, Guid.NewGuid()).Next();
            try
            {
                return new RemoteDisk(spm, await spm.BeginDownloadAsync(reference, id).WaitAsync(stop), name);
            }
            catch (OperationCanceledException)
            {
                await EndAsync(spm, id);
                throw;
            }
        }
        catch
        {
            await (spm?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw;
        }
        finally
        {
            if (spm != asked)
            {
                await asked.DisposeAsync();
            }
        }
    });

    /// <inheritdoc cref="TransferChannel.Buffers"/>
    public Memory<byte> Buffers => channel.Buffers;

    /// <summary>Takes ownership of a memory, and offers it to the node. The download then also ends if this process dies.</summary>
    public Task ShareAsync(ISharedMemory? shared) => channel.TryOpenAsync(memory = shared);

    /// <remarks>After a cancellation, the request may still write to the buffer, so the caller must not reuse it.</remarks>
    public Task ReadAsync(DiskPiece piece, CancellationToken stop) => UseAsync(async () =>
    {
        await channel.GetAsync(piece).WaitAsync(stop);
        return true;
    });

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        var piece = new DiskPiece([new(offsetBytes, buffer.Length, Zero: false)], new byte[buffer.Length]);
        await ReadAsync(piece, stop);
        piece.Data.CopyTo(buffer);
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => UseAsync<IReadOnlyList<DiskRun>>(async () =>
        [.. (await spm.ExtentsAsync(transfer.Transfer).WaitAsync(stop)).Select(extent => new DiskRun(extent.Start, extent.Length, extent.Zero))]);

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => throw new NotSupportedException();

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => throw new NotSupportedException();

    public Task FlushAsync(CancellationToken stop) => throw new NotSupportedException();

    /// <summary>Closes the download. Until then, the remote SPM keeps the volume unchanged.</summary>
    public async ValueTask DisposeAsync()
    {
        await channel.DisposeAsync();
        memory?.Dispose();
        await (isBroken ? EndAsync(spm, transfer.Transfer) : AwaitCloseAsync(spm.FinishTransferAsync(transfer.Transfer)));
        await spm.DisposeAsync();
    }

    static Task EndAsync(NodeClient spm, string transfer) => AwaitCloseAsync(spm.EndTaskAsync(transfer));

    static async Task AwaitCloseAsync(Task closing)
    {
        try
        {
            await closing.WaitAsync(CloseTimeout);
        }
        catch (Exception silent) when (silent is Refusal or TimeoutException)
        {
            // The remote SPM closes an idle download by itself.
        }
    }

    async Task<T> UseAsync<T>(Func<Task<T>> ask)
    {
        try
        {
            return await AskAsync(name, ask);
        }
        catch
        {
            isBroken = true;
            throw;
        }
    }

    static async Task<T> AskAsync<T>(string name, Func<Task<T>> ask)
    {
        try
        {
            return await ask();
        }
        catch (Refusal refusal)
        {
            throw new Refusal(refusal.Code, $"{name} cannot be read: {refusal.Message}").Because(refusal.Reason);
        }
    }
}
