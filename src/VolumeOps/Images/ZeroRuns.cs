namespace OvirtSpm.VolumeOps.Images;

/// <summary>Splits a buffer into alternating runs of data and zeros, so that a copy can stay sparse.</summary>
static class ZeroRuns
{
    /// <param name="offsetBytes">The buffer's position on the disk.</param>
    /// <param name="blockBytes">Runs start at multiples of this on the disk. A block with any nonzero byte is data.</param>
    /// <returns>Runs that cover the buffer in order, each with its position on the disk.</returns>
    public static IEnumerable<(long OffsetBytes, ReadOnlyMemory<byte> Bytes, bool IsZero)> Split(
        ReadOnlyMemory<byte> buffer, long offsetBytes, int blockBytes)
    {
        for (int start = 0, end; start < buffer.Length; start = end)
        {
            var isZero = IsZero(start);
            end = BlockEnd(start);
            while (end < buffer.Length && IsZero(end) == isZero)
            {
                end = BlockEnd(end);
            }
            yield return (offsetBytes + start, buffer[start..end], isZero);
        }

        int BlockEnd(int at) => (int)Math.Min(buffer.Length, at + (blockBytes - (offsetBytes + at) % blockBytes));

        bool IsZero(int at) => !buffer.Span[at..BlockEnd(at)].ContainsAnyExcept((byte)0);
    }

    /// <summary>Only the data runs of <see cref="Split"/>, for a target that already reads as zeros.</summary>
    public static IEnumerable<(long OffsetBytes, ReadOnlyMemory<byte> Bytes)> Data(
        ReadOnlyMemory<byte> buffer, long offsetBytes, int blockBytes) =>
        Split(buffer, offsetBytes, blockBytes).Where(run => !run.IsZero).Select(run => (run.OffsetBytes, run.Bytes));
}
