using System.Buffers;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Writes the stored bytes of a new volume directly to its devices. Offsets and lengths must be sector-aligned.</summary>
/// <param name="grow">Extends the volume; null if its segments are final.</param>
/// <param name="mayWrite">R13: checked before every write.</param>
/// <exception cref="Refusal">The storage failed or is full, or writing is no longer allowed.</exception>
sealed class VolumeWriter(IExtentSpace space, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite)
{
    /// <summary>R13: the most that is changed between two checks of the fence.</summary>
    public const int StepBytes = 32 << 20;

    const int NoSpaceError = 28, QuotaError = 122;

    readonly RequestLimit requests = new();
    readonly RangeLocks growth = new();
    volatile SegmentTable table = SegmentTable.Of(space, target.Volume, target.Segments);

    public int SectorSize => space.SectorSize;

    public long AllocatedBytes => table.AllocatedBytes;

    public bool MayShare => target.MayShare;

    /// <inheritdoc cref="IDataDevice.RentBuffer"/>
    public IMemoryOwner<byte>? RentBuffer(int lengthBytes) => table.Devices[0].RentBuffer(lengthBytes);

    public async Task GrowAsync(long bytes)
    {
        using var alone = await growth.LockAsync(0, 1);
        if (bytes <= AllocatedBytes)
        {
            return;
        }
        if (grow is null || bytes > target.SizeBytes)
        {
            throw Refusal.NoSpace($"volume {target.Volume} was not written: its image has reached the largest size. Start again.");
        }
        var next = SegmentTable.Of(space, target.Volume, await grow(bytes));
        if (next.AllocatedBytes < bytes || !table.IsPrefixOf(next))
        {
            // R12: the data that has been written must stay where it is.
            throw Refusal.Conflict($"volume {target.Volume} was not written: its extents have changed. Start again.");
        }
        table = next;
    }

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer) =>
        ExplainAsync(() => new VolumeImage(table).ReadAsync(offsetBytes, buffer).AsTask());

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => ExplainAsync(async () =>
    {
        foreach (var piece in table.Locate(offsetBytes, data.Length))
        {
            var bytes = data[..(int)piece.LengthBytes];
            await requests.RunAsync(
                bytes.Length, (at, length) => Fenced(piece).WriteAsync(piece.DeviceOffsetBytes + at, bytes.Slice(at, length)));
            data = data[bytes.Length..];
        }
    });

    public Task ZeroAsync(long offsetBytes, long lengthBytes) => ExplainAsync(async () =>
    {
        for (var done = 0L; done < lengthBytes;)
        {
            var piece = table.FirstPiece(offsetBytes + done, Math.Min(StepBytes, lengthBytes - done));
            await requests.RunOneAsync(
                piece.LengthBytes, () => Fenced(piece).ZeroAsync(piece.DeviceOffsetBytes, piece.LengthBytes, mayPunch: true));
            done += piece.LengthBytes;
        }
    });

    /// <summary>Has the storage copy at most <see cref="StepBytes"/> from another volume; false if it refused.</summary>
    public async Task<bool> TryShareAsync(long offsetBytes, VolumeSegment source)
    {
        var piece = table.FirstPiece(offsetBytes, Math.Min(StepBytes, source.LengthBytes));
        return piece.LengthBytes == source.LengthBytes && await Fenced(piece).TryCopyAsync(piece.DeviceOffsetBytes, source);
    }

    public Task FlushAsync() => ExplainAsync(() => Task.WhenAll(table.Devices.Select(device => device.FlushAsync().AsTask())));

    /// <summary>Checks the fence, and returns the device for the write that follows at once.</summary>
    IDataDevice Fenced(VolumeSegment piece) =>
        mayWrite() ? piece.Device : throw Refusal.NotLeader($"volume {target.Volume} was not written: this host is no longer the SPM.");

    async Task ExplainAsync(Func<Task> act)
    {
        try
        {
            await act();
        }
        catch (IOException failed)
        {
            var message = $"volume {target.Volume} was not written: {failed.Message}";
            throw failed.HResult is NoSpaceError or QuotaError ? Refusal.NoSpace(message) : Refusal.Unavailable(message);
        }
    }
}
