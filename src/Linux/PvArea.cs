using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Linux;

/// <summary>A whole LUN as a physical volume, through a lane of its own.</summary>
public sealed class PvArea(DeviceLane lane) : IPvArea
{
    public int SectorSize => lane.SectorSize;

    public long SizeBytes => lane.SizeBytes;

    public string Name => lane.Name;

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => lane.ReadAsync(offsetBytes, buffer);

    public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => lane.WriteAsync(offsetBytes, data);

    public ValueTask FlushAsync() => lane.FlushAsync();

    public bool ForcesWrites => lane.ForcesWrites;

    public ValueTask WriteForcedAsync(long offsetBytes, ReadOnlyMemory<byte> data) => lane.WriteDurableAsync(offsetBytes, data);

    /// <inheritdoc cref="DeviceLane.TakeWritingTime"/>
    public TimeSpan TakeWritingTime() => lane.TakeWritingTime();
}
