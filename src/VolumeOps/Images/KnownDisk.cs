namespace OvirtSpm.VolumeOps.Images;

/// <summary>Wraps a disk with a map of data and zero runs that its storage supplies on the first request.</summary>
sealed class KnownDisk(IRawDisk disk, Func<Task<IReadOnlyList<DiskRun>>> map) : IRawDisk
{
    readonly Lazy<Task<IReadOnlyList<DiskRun>>> runs = new(map);

    public long SizeBytes => disk.SizeBytes;

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop) => disk.ReadAsync(offsetBytes, buffer, stop);

    public Task ReadAsync(DiskPiece piece) => disk.ReadAsync(piece);

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => disk.WriteAsync(offsetBytes, data, stop);

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => disk.ZeroAsync(offsetBytes, lengthBytes, stop);

    public Task FlushAsync(CancellationToken stop) => disk.FlushAsync(stop);

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => runs.Value;

    public ValueTask DisposeAsync() => disk.DisposeAsync();
}
