using OvirtSpm.Linux;

namespace OvirtSpm.Qemu;

/// <summary>A read-only, forward-only asynchronous stream.</summary>
abstract class ForwardStream : SequentialStream
{
    public sealed override bool CanWrite => false;

    public abstract override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default);

    public sealed override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public sealed override void Flush()
    {
    }
}
