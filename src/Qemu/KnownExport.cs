using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Qemu;

/// <summary>A read-only export whose zero ranges are known and reported as holes, so that QEMU's tools skip them.</summary>
/// <param name="runs">The runs of the whole disk, in order and without gaps.</param>
sealed class KnownExport(INbdExport inner, IReadOnlyList<DiskRun> runs) : ReadOnlyExport
{
    public override string Name => inner.Name;

    public override long SizeBytes => inner.SizeBytes;

    public override int SectorSize => inner.SectorSize;

    public override ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone) =>
        inner.ReadAsync(offsetBytes, buffer, gone);

    public override IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax)
    {
        var extents = new List<NbdExtent>();
        var end = offsetBytes + lengthBytes;
        for (var i = At(offsetBytes); i < runs.Count && runs[i].Start < end && extents.Count < extentsMax; i++)
        {
            var (from, to) = (Math.Max(offsetBytes, runs[i].Start), Math.Min(end, runs[i].Start + runs[i].Length));
            extents.Add(new((uint)(to - from), runs[i].Zero ? NbdAllocation.Hole | NbdAllocation.Zero : NbdAllocation.Allocated));
        }
        return extents;
    }

    /// <summary>Returns the index of the run that contains an offset.</summary>
    int At(long offsetBytes)
    {
        var (low, high) = (0, runs.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            (low, high) = runs[middle].Start <= offsetBytes ? (middle, high) : (low, middle - 1);
        }
        return low;
    }
}
