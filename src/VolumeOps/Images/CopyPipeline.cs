namespace OvirtSpm.VolumeOps.Images;

/// <summary>Copies a disk with several pieces in flight, so that reads, the network, hashing and writes overlap.</summary>
/// <param name="buffers">
/// Memory that suits direct I/O, of which each piece gets an equal part. If it is empty, the pipeline allocates arrays. Those are reused
/// only within one copy, because a cancelled read may still write to its buffer.
/// </param>
sealed class CopyPipeline(CancellationToken stop, Memory<byte> buffers = default) : IAsyncDisposable
{
    public const int BufferBytes = Depth * DiskPiece.MaxBytes;

    /// <summary>For a copy in which each piece costs a request to another process.</summary>
    public const int LargeBufferBytes = 4 * BufferBytes;

    const int Depth = 4;

    readonly Queue<(Task Done, Memory<byte> Buffer)> inFlight = [];
    readonly int pieceBytes = buffers.IsEmpty ? DiskPiece.MaxBytes : buffers.Length / Depth;
    Task last = Task.CompletedTask;

    /// <inheritdoc cref="AddAsync"/>
    public static async Task RunAsync(
        IEnumerable<DiskRun> runs, PieceStep concurrent, PieceStep ordered, CancellationToken stop, Memory<byte> buffers = default)
    {
        await using var pipeline = new CopyPipeline(stop, buffers);
        await pipeline.AddAsync(runs, concurrent, ordered);
        await pipeline.CompleteAsync();
    }

    /// <param name="concurrent">The first step, which runs for several pieces at once.</param>
    /// <param name="ordered">The second step, which runs for a piece only after it has succeeded for all earlier ones.</param>
    public async Task AddAsync(IEnumerable<DiskRun> runs, PieceStep concurrent, PieceStep ordered)
    {
        foreach (var group in DiskPiece.Group(runs, pieceBytes))
        {
            var (oldest, buffer) = inFlight.Count == Depth ? inFlight.Dequeue() : (Task.CompletedTask, NextBuffer());
            await oldest;
            stop.ThrowIfCancellationRequested();
            var bytes = (int)DiskPiece.DataBytes(group);
            buffer = buffer.Length >= bytes ? buffer : new byte[Math.Clamp(2 * buffer.Length, bytes, DiskPiece.MaxBytes)];
            inFlight.Enqueue((last = RunAsync(new DiskPiece(group, buffer[..bytes]), last), buffer));
        }

        async Task RunAsync(DiskPiece piece, Task previous)
        {
            await concurrent(piece);
            await previous;
            await ordered(piece);
        }
    }

    Memory<byte> NextBuffer() => buffers.IsEmpty ? default : buffers.Slice(inFlight.Count * pieceBytes, pieceBytes);

    /// <summary>Waits for all pieces, and throws the error of the first one that failed.</summary>
    public async Task CompleteAsync()
    {
        foreach (var (done, _) in inFlight)
        {
            await done;
        }
        stop.ThrowIfCancellationRequested();
    }

    /// <summary>R13: waits until no step is running, however the copy has ended.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(inFlight.Select(piece => piece.Done))
        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
}
