namespace OvirtSpm.VolumeOps.Copies;

/// <summary>A new volume as a stream for asynchronous writes of whole sectors. The volume grows as needed.</summary>
sealed class VolumeStream(VolumeWriter volume) : Stream
{
    public override bool CanRead => false;

    public override bool CanSeek => true;

    public override bool CanWrite => true;

    public override long Length => volume.AllocatedBytes;

    public override long Position { get; set; }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await volume.GrowAsync(Position + buffer.Length);
        await volume.WriteAsync(Position, buffer);
        Position += buffer.Length;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush() => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
