using System.Runtime.CompilerServices;
using DotNetty.Buffers;

namespace OvirtSpm.Node.Mesh;

/// <summary>The memory that Akka's network layer keeps for buffers: a few pieces of 512 KiB, not of 16 MiB, which cost an idle node 20 MiB.</summary>
static class BufferPool
{
    static readonly (string Name, string Value)[] settings = [("io.netty.allocator.maxOrder", "6"), ("io.netty.allocator.numHeapArenas", "2"), ("io.netty.allocator.numDirectArenas", "2")];

    /// <summary>Once, before anything of it is used. It reads the environment, which this node's children inherit: they are not told.</summary>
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
