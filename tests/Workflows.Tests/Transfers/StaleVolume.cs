using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Transfers;

/// <summary>A new volume on a device that is full of a deleted volume's data. Its extents lie in descending order.</summary>
sealed class StaleVolume : IExtentSpace
{
    public const byte Stale = 0xEE;

    const int ExtentBytes = 256 << 10, Extents = 32;

    readonly ImageLayer layer;

    public StaleVolume(VolumeFormat format, int sizeBytes, int sectorSize)
    {
        Device = new MemoryDevice(Extents * ExtentBytes, sectorSize);
        Device.Bytes.AsSpan().Fill(Stale);
        Transfer = new QemuTransfer(this, new UnixVolumeServer(), Path.GetTempPath(), TimeProvider.System);
        var isCow = format == VolumeFormat.Cow;
        Segments = SegmentsFor(isCow ? 1 : sizeBytes);
        layer = new ImageLayer("new", format, isCow ? Device.SizeBytes : sizeBytes, [], HasParent: false)
        {
            IsBlank = isCow, CapacityBytes = sizeBytes,
        };
    }

    public MemoryDevice Device { get; }

    public QemuTransfer Transfer { get; }

    public List<SegmentReply> Segments { get; private set; }

    public bool IsPoolFull { get; set; }

    public bool MayWrite { get; set; } = true;

    public int SectorSize => Device.SectorSize;

    public ImageLayer Layer => layer with { Segments = Segments };

    public VolumeImage Stored => new(SegmentTable.Of(this, "new", Segments));

    public VolumeSegment Segment(string volume, SegmentReply segment) => new(Device, segment.PvOffsetBytes, segment.LengthBytes);

    public Task<IRawDisk> OpenAsync() => Transfer.OpenAsync(Layer, GrowAsync, () => MayWrite, default);

    /// <summary>Reads the guest-visible contents.</summary>
    public async Task<byte[]> ReadAsync()
    {
        await using var disk = await Transfer.OpenAsync([Layer], default);
        var content = new byte[disk.SizeBytes];
        await disk.ReadAsync(0, content, default);
        return content;
    }

    /// <summary>Saves the stored bytes as a file.</summary>
    public async Task SaveAsync(string path)
    {
        var bytes = new byte[Stored.SizeBytes];
        await Stored.ReadAsync(0, bytes);
        await File.WriteAllBytesAsync(path, bytes);
    }

    Task<IReadOnlyList<SegmentReply>> GrowAsync(long bytes) => IsPoolFull
        ? throw Refusal.NoSpace("the pool is full.")
        : Task.FromResult<IReadOnlyList<SegmentReply>>(Segments = SegmentsFor(bytes));

    static List<SegmentReply> SegmentsFor(long bytes) =>
    [
        .. Enumerable.Range(1, (int)((bytes + ExtentBytes - 1) / ExtentBytes))
            .Select(number => new SegmentReply("memory", (long)(Extents - number) * ExtentBytes, ExtentBytes)),
    ];
}
