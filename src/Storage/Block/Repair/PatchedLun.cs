using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Consecutive sectors that a repair changes.</summary>
sealed record Patch(ILun Device, long OffsetBytes, byte[] Before, byte[] After);

/// <summary>Reads from a LUN, and collects writes in memory. A repair is planned by performing it here.</summary>
sealed class PatchedLun(ILun device) : ILun
{
    readonly List<Patch> patches = [];

    /// <summary>The collected writes, in the order in which they were made.</summary>
    public IReadOnlyList<Patch> Patches => patches;

    public string Path => device.Path;

    public int SectorSize => device.SectorSize;

    public long SizeBytes => device.SizeBytes;

    public IPvArea Metadata => new Area(this, 0, SizeBytes);

    /// <summary>The real device: a repair only reads the contents of volumes.</summary>
    public IDataDevice Data => device.Data;

    public IOtherDevices Others => device.Others;

    public ILeaseArea Window(long offsetBytes, long lengthBytes) => new Area(this, offsetBytes, lengthBytes);

    /// <summary>Always fails, so that no host id can be acquired on a LUN that exists only in memory.</summary>
    public bool TryLock(long offsetBytes, long lengthBytes) => false;

    public void Unlock(long offsetBytes, long lengthBytes)
    {
    }

    public Task WhenControlWritesReturnedAsync() => Task.CompletedTask;

    public Task WhenAllWritesReturnedAsync() => Task.CompletedTask;

    public void StopWrites() => device.StopWrites();

    public void Dispose()
    {
    }

    async ValueTask ReadAsync(long offset, Memory<byte> buffer)
    {
        await device.Metadata.ReadAsync(offset, buffer);
        foreach (var (_, start, _, bytes) in patches)
        {
            var (from, to) = (Math.Max(offset, start), Math.Min(offset + buffer.Length, start + bytes.Length));
            if (from < to)
            {
                bytes.AsSpan((int)(from - start), (int)(to - from)).CopyTo(buffer.Span[(int)(from - offset)..]);
            }
        }
    }

    /// <summary>Records only the sectors that change.</summary>
    async ValueTask WriteAsync(long offset, ReadOnlyMemory<byte> data)
    {
        var before = new byte[data.Length];
        await ReadAsync(offset, before);
        for (int start = 0, end = 0; start < data.Length; start = end += SectorSize)
        {
            while (end < data.Length && !data.Span.Slice(end, SectorSize).SequenceEqual(before.AsSpan(end, SectorSize)))
            {
                end += SectorSize;
            }
            if (end > start)
            {
                patches.Add(new Patch(device, offset + start, before[start..end], data[start..end].ToArray()));
            }
        }
    }

    sealed class Area(PatchedLun lun, long start, long length) : IPvArea, ILeaseArea
    {
        public int SectorSize => lun.SectorSize;

        public long SizeBytes => length;

        public string Name => lun.Path;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => lun.ReadAsync(start + offsetBytes, buffer);

        public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => lun.WriteAsync(start + offsetBytes, data);

        public ValueTask FlushAsync() => default;
    }
}
