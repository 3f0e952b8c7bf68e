using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Tests.Doubles;

/// <summary>A disk in memory; full of something, so that zeros have to be written.</summary>
sealed class MemoryDisk(int sizeBytes) : IRawDisk
{
    public byte[] Bytes { get; } = [.. Enumerable.Repeat((byte)0xEE, sizeBytes)];

    public int Flushes { get; private set; }

    /// <summary>What happens instead of the next writes.</summary>
    public Func<Task>? Fails { get; set; }

    public bool IsBlank { get; set; }

    public long SizeBytes => sizeBytes;

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        Bytes.AsMemory((int)offsetBytes, buffer.Length).CopyTo(buffer);
        return Task.CompletedTask;
    }

    public async Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        await (Fails?.Invoke() ?? Task.CompletedTask);
        data.CopyTo(Bytes.AsMemory((int)offsetBytes));
    }

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop)
    {
        Bytes.AsSpan((int)offsetBytes, (int)lengthBytes).Clear();
        return Task.CompletedTask;
    }

    public Task FlushAsync(CancellationToken stop)
    {
        Flushes++;
        return Task.CompletedTask;
    }

    /// <summary>What is said of it.</summary>
    public IReadOnlyList<DiskRun> Runs { get; set; } = [new(0, sizeBytes, false)];

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => Task.FromResult(Runs);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
