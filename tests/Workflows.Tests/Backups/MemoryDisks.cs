using System.Buffers.Binary;
using System.Collections.Concurrent;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Stands for QEMU in uploads and downloads. A disk's content is one number, at the start of its only cluster.</summary>
sealed class MemoryDisks : IImageTransfer
{
    public const int DiskBytes = 64 << 10;

    readonly ConcurrentDictionary<string, byte[]> volumes = [];

    public int this[string volume]
    {
        get => BinaryPrimitives.ReadInt32LittleEndian(BytesOf(volume));
        set => BinaryPrimitives.WriteInt32LittleEndian(BytesOf(volume), value);
    }

    /// <summary>The volumes whose downloads fail to read.</summary>
    public HashSet<string> Unreadable { get; } = [];

    public byte[] BytesOf(string volume) => volumes.GetOrAdd(volume, _ => new byte[DiskBytes]);

    public Task<IRawDisk> OpenAsync(ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, CancellationToken stop) =>
        Task.FromResult<IRawDisk>(new Disk(volumes[target.Volume] = new byte[DiskBytes], isReadable: true));

    public Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain, CancellationToken stop) =>
        Task.FromResult<IRawDisk>(new Disk([.. BytesOf(chain[0].Volume)], !Unreadable.Contains(chain[0].Volume)));

    public Task<long> MeasureAsync(ImageSource source, VolumeFormat target, CancellationToken stop) => throw new NotSupportedException();

    public Task ImportAsync(
        ImageSource source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task ExportAsync(
        IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        throw new NotSupportedException();

    sealed class Disk(byte[] bytes, bool isReadable) : IRawDisk
    {
        public long SizeBytes => DiskBytes;

        public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
        {
            if (!isReadable)
            {
                throw Refusal.Damaged("the image is corrupt.");
            }
            bytes.AsMemory((int)offsetBytes, buffer.Length).CopyTo(buffer);
            return Task.CompletedTask;
        }

        public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
        {
            data.CopyTo(bytes.AsMemory((int)offsetBytes));
            return Task.CompletedTask;
        }

        public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => Task.CompletedTask;

        public Task FlushAsync(CancellationToken stop) => Task.CompletedTask;

        public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) =>
            Task.FromResult<IReadOnlyList<DiskRun>>([new(0, DiskBytes, Zero: false)]);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
