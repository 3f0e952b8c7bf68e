using System.Runtime.InteropServices;

namespace OvirtSpm.Walk.Model;

/// <summary>The immutable expected content of a disk. Each block is filled with a 16-bit stamp.</summary>
/// <param name="blocks">The stamps that each block may have: several after a discard or an unacknowledged write.</param>
sealed class Content(ushort[][] blocks)
{
    static readonly ushort[] zero = [0];

    ushort[][] Blocks => blocks;

    public int SizeBytes => blocks.Length * BlockBytes;

    public static Content Zeros(int sizeBytes) => new Content([]).Grow(sizeBytes);

    /// <summary>Allows, block by block, what any of the versions allows.</summary>
    public static Content Union(IEnumerable<Content> versions) => versions.Aggregate((one, other) => new Content(
        [.. one.Blocks.Zip(other.Blocks, (left, right) => left == right ? left : [.. left.Union(right)])]));

    public Content Grow(int sizeBytes) => new([.. blocks, .. Enumerable.Repeat(zero, sizeBytes / BlockBytes - blocks.Length)]);

    /// <param name="stamp">Of the first block; the following ones count up. 0 zeroes all of them.</param>
    /// <param name="isCertain">Otherwise each block may also keep its previous content.</param>
    public Content Write(int firstBlock, int count, int stamp, bool isCertain = true)
    {
        var changed = blocks.ToArray();
        for (var index = 0; index < count; index++)
        {
            var written = stamp == 0 ? zero : [(ushort)(stamp + index)];
            changed[firstBlock + index] = isCertain ? written : [.. blocks[firstBlock + index].Union(written)];
        }
        return new Content(changed);
    }

    public byte[] ToBytes()
    {
        var data = new byte[SizeBytes];
        foreach (var (index, stamps) in blocks.Index())
        {
            MemoryMarshal.Cast<byte, ushort>(data.AsSpan(index * BlockBytes, BlockBytes)).Fill(stamps[0]);
        }
        return data;
    }

    /// <returns>The first difference, or null.</returns>
    public string? Compare(ReadOnlySpan<byte> data, int firstBlock = 0)
    {
        for (var block = firstBlock; !data.IsEmpty; block++, data = data[BlockBytes..])
        {
            var found = MemoryMarshal.Cast<byte, ushort>(data[..BlockBytes]);
            var isForeign = found.ContainsAnyExcept(found[0]);
            if (isForeign || !blocks[block].Contains(found[0]))
            {
                return $"block {block} has {(isForeign ? "foreign data" : found[0])} instead of {string.Join(" or ", blocks[block])}";
            }
        }
        return null;
    }
}
