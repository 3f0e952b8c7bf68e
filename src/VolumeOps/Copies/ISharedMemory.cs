namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Port: the buffers of a <see cref="CopyPipeline"/>, mapped by both a command and the node of its host.</summary>
interface ISharedMemory : IDisposable
{
    Memory<byte> Memory { get; }

    /// <summary>Prepares and returns the first part of the memory, as much as is worth its cost for a copy of this size.</summary>
    Memory<byte> BuffersFor(long dataBytes);

    ChannelRequest Address { get; }

    /// <summary>False once the command has closed the memory or has exited.</summary>
    bool IsInUse { get; }
}
