using System.Collections.Immutable;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>Edits a list of tags, preserving their order and adding no duplicates.</summary>
internal static class TagSet
{
    public static ImmutableArray<string> Change(ImmutableArray<string> tags, IEnumerable<string> remove, IEnumerable<string> add)
    {
        var gone = remove.ToHashSet();
        var next = tags.Where(tag => !gone.Contains(tag)).ToList();
        foreach (var tag in add)
        {
            if (!next.Contains(tag))
            {
                next.Add(tag);
            }
        }
        return [.. next];
    }
}
