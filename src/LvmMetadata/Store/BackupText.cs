using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Text;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Parses a group from a file, in either the on-disk or the <c>vgcfgbackup</c> format.</summary>
/// <remarks>
/// On disk, the group's section comes first; in a backup, it follows the contents, version and description keys, and is indented and
/// commented. Unknown keys, white space and comments inside the group are preserved.
/// </remarks>
public static class BackupText
{
    /// <returns>What is wrong, or null.</returns>
    public static string? TryRead(ReadOnlyMemory<byte> file, out VolumeGroup? group)
    {
        if (VolumeGroup.TryParse(file, out group) is not { } asOnDisk)
        {
            return null;
        }
        if (ConfigTree.TryParse(file, out var parsed) is { } error)
        {
            return error.ToString();
        }
        using var tree = parsed!;
        var sections = new List<int>();
        var around = new ConfigWriter();
        for (var node = tree[ConfigTree.Root].FirstChild; node != 0; node = tree[node].Next)
        {
            if (tree.IsSection(node))
            {
                sections.Add(node);
                continue;
            }
            around.Raw("\n"u8).Raw(tree.Source.Span[tree[node].Name..tree[node].End]);
        }
        if (sections is not [var vg])
        {
            return sections.Count == 0 ? asOnDisk : $"it contains {sections.Count} volume groups; specify a backup of a single group";
        }
        var text = new ConfigWriter().Raw(tree.Source.Span[tree[vg].Name..tree[vg].End]).Raw("\n"u8).Raw(around.Written).Raw("\n"u8);
        return VolumeGroup.TryParse(text.ToArray(), out group);
    }
}
