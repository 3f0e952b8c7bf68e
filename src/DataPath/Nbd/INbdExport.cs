namespace OvirtSpm.DataPath.Nbd;

/// <summary>A disk that is served over NBD. Requests arrive concurrently, and are sector-aligned and within the disk's size.</summary>
/// <remarks>
/// Errors are returned, not thrown. <c>gone</c> is cancelled when the client disconnects. A request then issues no further I/O and throws
/// <see cref="OperationCanceledException"/>, but must first wait for the I/O that it has issued: a reconnecting client resends its
/// requests, and an old write that landed after them would overwrite newer data.
/// </remarks>
public interface INbdExport
{
    string Name { get; }

    long SizeBytes { get; }

    /// <summary>The smallest unit of a request: 512 or 4096.</summary>
    int SectorSize { get; }

    bool ReadOnly { get; }

    /// <summary>False also for an export that announces writes but refuses them for now.</summary>
    bool AcceptsWrites => !ReadOnly;

    ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone);

    /// <param name="fua">Complete only once the data is durable.</param>
    ValueTask<NbdError> WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, bool fua, CancellationToken gone);

    /// <summary>Makes all acknowledged writes durable. Does not wait for held writes.</summary>
    ValueTask<NbdError> FlushAsync(CancellationToken gone);

    /// <param name="flags">FUA, NO_HOLE and FAST_ZERO apply.</param>
    ValueTask<NbdError> WriteZeroesAsync(long offsetBytes, long lengthBytes, NbdCommandFlags flags, CancellationToken gone);

    ValueTask<NbdError> TrimAsync(long offsetBytes, long lengthBytes, bool fua, CancellationToken gone);

    /// <summary>
    /// Returns the allocation status of a range as contiguous extents from its start. They may cover less than the whole range.
    /// </summary>
    /// <param name="extentsMax">The maximum number of extents to return; at least 1.</param>
    IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax);
}
