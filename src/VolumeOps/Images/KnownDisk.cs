namespace OvirtSpm.VolumeOps.Images;

/// <summary>Wraps a disk with a map of data and zero runs that its storage has supplied.</summary>
sealed class KnownDisk(IRawDisk disk, IReadOnlyList<DiskRun> runs) : IRawDisk
{
    public long SizeBytes => disk.SizeBytes;

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop) => disk.ReadAsync(offsetBytes, buffer, stop);

    public Task ReadAsync(DiskPiece piece) => disk.ReadAsync(piece);

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => disk.WriteAsync(offsetBytes, data, stop);

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => disk.ZeroAsync(offsetBytes, lengthBytes, stop);

    public Task FlushAsync(CancellationToken stop) => disk.FlushAsync(stop);

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => Task.FromResult(runs);

    public ValueTask DisposeAsync() => disk.DisposeAsync();
}
