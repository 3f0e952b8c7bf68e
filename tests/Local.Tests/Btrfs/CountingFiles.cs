using OvirtSpm.Storage.Local;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Local.Tests.Btrfs;

/// <summary>Counts what is read of disks.</summary>
internal sealed class CountingFiles(IDiskFiles inner) : IDiskFiles
{
    long bytesRead;

    public long BytesRead => Interlocked.Read(ref bytesRead);

    /// <summary>Happens before each read.</summary>
    public Func<Task> BeforeRead { get; set; } = () => Task.CompletedTask;

    public IOpenFile Open(string path, bool readOnly, long sizeBytes) => new Opened(inner.Open(path, readOnly, sizeBytes), this);

    sealed class Opened(IOpenFile file, CountingFiles owner) : IOpenFile
    {
        public IDataDevice Data { get; } = new Counted(file.Data, owner);

        public bool TryLock() => file.TryLock();

        public Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync() => file.DataAsync();

        public Task ResizeAsync(long sizeBytes) => file.ResizeAsync(sizeBytes);

        public Task WhenWritesReturnedAsync() => file.WhenWritesReturnedAsync();

        public void Dispose() => file.Dispose();
    }

    sealed class Counted(IDataDevice device, CountingFiles owner) : IDataDevice
    {
        public string Name => device.Name;

        public int SectorSize => device.SectorSize;

        public long SizeBytes => device.SizeBytes;

        public bool ZeroIsFast => device.ZeroIsFast;

        public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
        {
            await owner.BeforeRead();
            Interlocked.Add(ref owner.bytesRead, buffer.Length);
            await device.ReadAsync(offsetBytes, buffer);
        }

        public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => device.WriteAsync(offsetBytes, data);

        public ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data) => device.WriteDurableAsync(offsetBytes, data);

        public ValueTask FlushAsync() => device.FlushAsync();

        public ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch) => device.ZeroAsync(offsetBytes, lengthBytes, mayPunch);

        public ValueTask DiscardAsync(long offsetBytes, long lengthBytes) => device.DiscardAsync(offsetBytes, lengthBytes);
    }
}
