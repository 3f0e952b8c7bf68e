namespace OvirtSpm.LvmMetadata.Model;

/// <summary>One key or section of a group, with its original text.</summary>
/// <param name="Key">The item's name. The <c>logical_volumes</c> item is a placeholder without text.</param>
/// <param name="Bytes">The text, starting at the end of the previous item.</param>
/// <param name="LeadLength">The number of bytes of white space and comments before the name.</param>
internal readonly record struct SkeletonItem(string Key, ReadOnlyMemory<byte> Bytes, int LeadLength)
{
    /// <summary>Replaces the item's statement, keeping the white space and comments before it.</summary>
    public SkeletonItem WithStatement(ReadOnlySpan<byte> statement)
    {
        var bytes = new byte[LeadLength + statement.Length];
        Bytes.Span[..LeadLength].CopyTo(bytes);
        statement.CopyTo(bytes.AsSpan(LeadLength));
        return this with { Bytes = bytes };
    }

    public static SkeletonItem OnNewLine(string key, ReadOnlySpan<byte> statement) =>
        new SkeletonItem(key, "\n"u8.ToArray(), 1).WithStatement(statement);
}
