namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>Passes an archive to tar, and records which end of the pipe has failed.</summary>
sealed class ArchivePipe(Stream from, Stream tar)
{
    readonly byte[] buffer = new byte[1 << 20];

    /// <summary>The archive ended too early.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Tar has stopped reading its input.</summary>
    public bool IsRefused { get; private set; }

    public async Task<byte[]> ReadAsync(int count, CancellationToken stop)
    {
        var bytes = new byte[count];
        await FillAsync(bytes, stop);
        return bytes;
    }

    public async Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        try
        {
            await tar.WriteAsync(bytes, stop);
        }
        catch (IOException)
        {
            IsRefused = true;
            throw;
        }
    }

    public async Task CopyAsync(long count, CancellationToken stop)
    {
        for (; count > 0; count -= buffer.Length)
        {
            var piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, count));
            await FillAsync(piece, stop);
            await WriteAsync(piece, stop);
        }
    }

    async Task FillAsync(Memory<byte> bytes, CancellationToken stop)
    {
        if (await from.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop) < bytes.Length)
        {
            HasEnded = true;
            throw new EndOfStreamException("the end of the archive is missing");
        }
    }
}
