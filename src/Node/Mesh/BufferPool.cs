using System.Runtime.CompilerServices;
using DotNetty.Buffers;

namespace OvirtSpm.Node.Mesh;

/// <summary>Reduces DotNetty's buffer chunks from 16 MiB to 512 KiB. The default costs an idle node 20 MiB.</summary>
static class BufferPool
{
    static readonly (string Name, string Value)[] settings = [("io.netty.allocator.maxOrder", "6"), ("io.netty.allocator.numHeapArenas", "2"), ("io.netty.allocator.numDirectArenas", "2")];

    /// <summary>
    /// Call once, before DotNetty is used. The environment variables are removed again, so that child processes do not inherit them.
    /// </summary>
    public static void KeepSmall()
    {
        foreach (var (name, value) in settings)
        {
            Environment.SetEnvironmentVariable(name, value);
        }
        RuntimeHelpers.RunClassConstructor(typeof(PooledByteBufferAllocator).TypeHandle);
        foreach (var (name, _) in settings)
        {
            Environment.SetEnvironmentVariable(name, null);
        }
    }
}
