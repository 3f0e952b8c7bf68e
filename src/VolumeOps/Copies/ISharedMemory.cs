namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Port: the buffers of a <see cref="CopyPipeline"/>, mapped by both a command and the node of its host.</summary>
interface ISharedMemory : IDisposable
{
    Memory<byte> Memory { get; }

    ChannelRequest Address { get; }

    /// <summary>False once the command has closed the memory or has exited.</summary>
    bool IsInUse { get; }
}
