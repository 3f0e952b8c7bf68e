namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: the guest-visible contents of an image of any format.</summary>
/// <exception cref="Refusal">The storage or the tool failed, the pool is full, or writing is no longer allowed.</exception>
interface IRawDisk : IAsyncDisposable
{
    long SizeBytes { get; }

    /// <inheritdoc cref="ImageLayer.IsBlank"/>
    bool IsBlank => false;

    Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop);

    /// <remarks>The reads are not cancelled, because the piece's buffer is reused afterwards.</remarks>
    Task ReadAsync(DiskPiece piece) => piece.ForDataAsync((at, into) => ReadAsync(at, into, CancellationToken.None));

    Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop);

    /// <summary>Writes the data runs of a piece, and ignores its zero runs.</summary>
    Task WriteAsync(DiskPiece piece, CancellationToken stop) => piece.ForDataAsync((at, data) => WriteAsync(at, data, stop));

    Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop);

    /// <summary>Flushes the data that has been written to the storage.</summary>
    Task FlushAsync(CancellationToken stop);

    /// <summary>Makes a new image valid and durable. No request may be in flight, and none may follow.</summary>
    Task CompleteAsync(CancellationToken stop) => FlushAsync(stop);

    /// <summary>Maps the whole disk as ordered, contiguous runs.</summary>
    Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop);
}

/// <param name="Zero">The run is known to read as zeros without reading it. Unknown ranges count as data.</param>
/// <param name="Same">The run is unchanged since the earlier state that was specified when the disk was opened.</param>
readonly record struct DiskRun(long Start, long Length, bool Zero, bool Same = false)
{
    public long End => Start + Length;
}
