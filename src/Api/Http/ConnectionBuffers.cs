using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace OvirtSpm.Api.Http;

/// <summary>Kestrel's buffers. Its own have 4 KiB, so an upload would need a system call for every 4 KiB.</summary>
sealed class ConnectionBuffers : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    const int BlockBytes = 128 << 10;

    public override int MaxBufferSize => BlockBytes;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, BlockBytes));

    protected override void Dispose(bool disposing)
    {
        // The shared pool owns the memory.
    }
}
