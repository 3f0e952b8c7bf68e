using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Qemu;

/// <summary>Exports an open file read-only over NBD, so that QEMU's tools read exactly the file that was validated and no other.</summary>
sealed class FileExport(string name, IImageFile file) : ReadOnlyExport
{
    const int Sector = 512;

    public override string Name => name;

    /// <summary>The file's size rounded up to whole sectors; the padding reads as zeros.</summary>
    public override long SizeBytes => (file.SizeBytes + Sector - 1) / Sector * Sector;

    public override int SectorSize => Sector;

    public override async ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone)
    {
        if (offsetBytes < 0 || offsetBytes > SizeBytes - buffer.Length)
        {
            return NbdError.Invalid;
        }
        try
        {
            var inside = (int)Math.Clamp(file.SizeBytes - offsetBytes, 0, buffer.Length);
            await file.ReadAsync(offsetBytes, buffer[..inside]);
            buffer.Span[inside..].Clear();
            return NbdError.None;
        }
        catch (IOException)
        {
            return NbdError.Io;
        }
    }

    public override IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax)
    {
        var extents = new List<NbdExtent>();
        var end = offsetBytes + lengthBytes;
        for (var at = offsetBytes; at < end && extents.Count < extentsMax;)
        {
            var (data, until) = at < file.SizeBytes ? file.RunAt(at) : (false, SizeBytes);
            // Block status is reported in whole sectors, so a sector that contains any data counts as data.
            var alignedEnd = data ? (until + Sector - 1) / Sector * Sector : until >= file.SizeBytes ? end : until / Sector * Sector;
            until = Math.Min(end, alignedEnd);
            if (until <= at)
            {
                (data, until) = (true, Math.Min(end, at + Sector));
            }
            extents.Add(new((uint)(until - at), data ? NbdAllocation.Allocated : NbdAllocation.Hole | NbdAllocation.Zero));
            at = until;
        }
        return extents;
    }
}
