using System.Buffers;
using System.Runtime.InteropServices;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Client;

/// <summary>Moves the data of a transfer: through memory that is shared with this host's node, or else over HTTP.</summary>
/// <param name="asked">The node that the command was addressed to.</param>
sealed class TransferChannel(NodeClient asked, NodeClient spm, TransferReply transfer) : IAsyncDisposable
{
    string? channel;

    /// <summary>The buffers for a <see cref="CopyPipeline"/>; empty unless the channel is open.</summary>
    public Memory<byte> Buffers { get; private set; }

    /// <param name="shared">The caller must keep it until the channel has been disposed.</param>
    /// <param name="dataBytes">How much data will be transferred; null if that is unknown.</param>
    /// <returns>False if the node is on another host or cannot reach the volume.</returns>
    public async Task<bool> TryOpenAsync(ISharedMemory? shared, long? dataBytes = null)
    {
        if (shared is null)
        {
            return false;
        }
        try
        {
            channel = (await asked.OpenChannelAsync(transfer.Transfer, shared.Address)).Channel;
            Buffers = shared.BuffersFor(dataBytes ?? transfer.SizeBytes);
            return true;
        }
        catch (Refusal)
        {
            // If the transfer itself has failed, the first request over HTTP reports that.
            return false;
        }
    }

    public Task PutAsync(DiskPiece piece) =>
        OffsetOf(piece) is { } offset ? TransferAsync(piece.Runs, offset) : spm.PutAsync(transfer, piece);

    public Task GetAsync(DiskPiece piece) =>
        OffsetOf(piece) is { } offset ? TransferAsync(piece.Runs.Where(run => !run.Zero), offset) : spm.GetAsync(transfer, piece);

    /// <summary>Must be called before an upload is finished at the SPM.</summary>
    public Task CompleteAsync() => channel is null ? Task.CompletedTask : asked.FinishChannelAsync(channel);

    public async ValueTask DisposeAsync()
    {
        var open = channel;
        (channel, Buffers) = (null, default);
        if (open is not null)
        {
            // The node also closes a channel whose memory is gone.
            await Task.WhenAny(asked.CloseChannelAsync(open), Task.Delay(NodeSocket.AnswerLimit));
        }
    }

    /// <returns>Null if the piece's data is not in the shared memory.</returns>
    int? OffsetOf(DiskPiece piece)
    {
        if (Buffers.IsEmpty)
        {
            return null;
        }
        if (piece.Data.IsEmpty)
        {
            return 0;
        }
        return MemoryMarshal.TryGetMemoryManager<byte, MemoryManager<byte>>(piece.Data, out _, out var start, out _) ? start : null;
    }

    async Task TransferAsync(IEnumerable<DiskRun> runs, int offset)
    {
        foreach (var some in runs.Chunk(RangeList.MaxRanges))
        {
            await asked.UseChannelAsync(channel!, some, offset);
            offset += (int)DiskPiece.DataBytes(some);
        }
    }
}
