namespace OvirtSpm.VolumeOps.Images;

/// <summary>Reads a raw image directly, without QEMU. The caller keeps ownership of the source.</summary>
sealed class RawFileDisk(ImageSource source) : IRawDisk
{
    public long SizeBytes => source.VirtualSizeBytes;

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        try
        {
            await source.File.ReadAsync(offsetBytes, buffer);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"{source.Name} cannot be read: {failed.Message.TrimEnd('.')}. Copy or download it again.");
        }
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop)
    {
        List<DiskRun> runs = [];
        for (var at = 0L; at < SizeBytes; at = runs[^1].Start + runs[^1].Length)
        {
            var (isData, end) = source.File.RunAt(at);
            if (runs is [.., var last] && last.Zero != isData)
            {
                runs[^1] = last with { Length = end - last.Start };
                continue;
            }
            runs.Add(new DiskRun(at, end - at, Zero: !isData));
        }
        return Task.FromResult<IReadOnlyList<DiskRun>>(runs);
    }

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => throw new NotSupportedException();

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => throw new NotSupportedException();

    public Task FlushAsync(CancellationToken stop) => throw new NotSupportedException();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
