using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Reads one volume at the source of a move.</summary>
sealed class LeavingVolume(ILeavingChain chain, MovedVolume volume, CancellationToken stop) : IImageArea
{
    const long Unit = MovedVolume.FileUnitBytes;

    public long SizeBytes => volume.AllocatedBytes;

    /// <summary>
    /// The ranges to copy or to zero. Only the free clusters of a qcow2 image are left out: like new extents, they may keep the target's
    /// old data, which QEMU never shows to a guest.
    /// </summary>
    public async Task<List<DiskRun>> RunsAsync(long targetBytes)
    {
        if (volume.Slot.Format == VolumeFormat.Cow && await Qcow2Usage.FindAsync(this) is { } used)
        {
            return [.. DiskRuns.Merge(used.Select(unit =>
                new DiskRun(unit.OffsetBytes, Math.Min(unit.LengthBytes, targetBytes - unit.OffsetBytes), Zero: false)))];
        }
        return DiskRuns.Around(volume.Data?.Select(range => (range.Start, range.Length)) ?? [(0, SizeBytes)], targetBytes);
    }

    /// <summary>Pads with zeros beyond the end of the volume, because the target may allocate in larger units.</summary>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        stop.ThrowIfCancellationRequested();
        if (offsetBytes % Unit != 0 || buffer.Length % Unit != 0)
        {
            var aligned = new byte[CowSizes.RoundUp(offsetBytes % Unit + buffer.Length, Unit)];
            await ReadAsync(offsetBytes / Unit * Unit, aligned);
            aligned.AsMemory((int)(offsetBytes % Unit), buffer.Length).CopyTo(buffer);
            return;
        }
        var there = (int)Math.Clamp(SizeBytes - offsetBytes, 0, buffer.Length);
        await (there > 0 ? chain.ReadAsync(volume.Uuid, offsetBytes, buffer[..there]) : Task.CompletedTask);
        buffer[there..].Span.Clear();
    }
}
