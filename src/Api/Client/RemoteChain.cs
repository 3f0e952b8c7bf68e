using System.Buffers;
using System.Runtime.InteropServices;
using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Client;

/// <summary>Reads the volumes of a departure: through shared memory if the source's SPM is on this machine, or else over HTTP.</summary>
sealed class RemoteChain(NodeClient spm, string id, long extentBytes, IReadOnlyList<MovedVolume> volumes) : ILeavingChain
{
    public RequestId? Departure { get; init; }

    public long ExtentBytes => extentBytes;

    public IReadOnlyList<MovedVolume> Volumes => volumes;

    public Memory<byte> Buffers { get; private set; }

    /// <param name="memory">The caller must keep it until the copy has ended.</param>
    public async Task OfferAsync(ISharedMemory memory)
    {
        // If the departure itself has failed, the first read over HTTP reports that.
        if (await Refusal.OrNullAsync(() => spm.ShareMemoryAsync(id, memory.Address)) is { IsShared: true })
        {
            Buffers = memory.BuffersFor(CopyPipeline.BufferBytes);
        }
    }

    public Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into)
    {
        if (MemoryMarshal.TryGetMemoryManager<byte, MemoryManager<byte>>(Buffers, out var shared)
            && MemoryMarshal.TryGetMemoryManager<byte, MemoryManager<byte>>(into, out var owner, out var start, out _) && owner == shared)
        {
            return spm.FillMemoryAsync(id, volume, new DiskRun(offsetBytes, into.Length, Zero: false), start);
        }
        return spm.GetAsync(id, volume, offsetBytes, into);
    }
}
