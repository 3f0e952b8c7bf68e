using Microsoft.Win32.SafeHandles;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Reads a file while it is being appended to. A read waits for its bytes, and fails if the writer fails.</summary>
sealed class GrowingFile(SafeFileHandle file) : IImageArea
{
    readonly Lock gate = new();
    readonly TaskCompletionSource ended = New();
    TaskCompletionSource grown = New();
    long length;

    /// <summary>An upper bound, because the final size is unknown. Beyond its end, the complete file reads as zeros.</summary>
    public long SizeBytes => 2 * DomainLimits.LargestDiskBytes;

    /// <summary>Completes with the writer's outcome.</summary>
    public Task Ended => ended.Task;

    public void Grow(long lengthBytes)
    {
        lock (gate)
        {
            grown.SetResult();
            (length, grown) = (lengthBytes, New());
        }
    }

    public void End(Task writer) => ended.SetFromTask(writer);

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        var count = await ReadUpToEndAsync(offsetBytes, buffer);
        buffer.Span[count..].Clear();
    }

    public Stream Follow() => new Follower(this);

    static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    async ValueTask<int> ReadUpToEndAsync(long offsetBytes, Memory<byte> buffer)
    {
        while (GrowthNeededFor(offsetBytes + buffer.Length) is { } growth && !Ended.IsCompletedSuccessfully)
        {
            await await Task.WhenAny(growth, Ended);
        }
        var count = 0;
        while (count < buffer.Length && RandomAccess.Read(file, buffer.Span[count..], offsetBytes + count) is > 0 and var read)
        {
            count += read;
        }
        return count;
    }

    Task? GrowthNeededFor(long endBytes)
    {
        lock (gate)
        {
            return length < endBytes ? grown.Task : null;
        }
    }

    sealed class Follower(GrowingFile growing) : ForwardStream
    {
        long position;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await growing.ReadUpToEndAsync(position, buffer).AsTask().WaitAsync(cancellationToken);
            position += count;
            return count;
        }
    }
}
