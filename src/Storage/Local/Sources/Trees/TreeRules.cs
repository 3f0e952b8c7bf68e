using System.Formats.Tar;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <param name="Name">The path that tar creates.</param>
/// <param name="StoredName">The path in the header, which differs for a sparse file.</param>
sealed record TreeEntry(TarEntryType Type, string Name, string StoredName, string LinkName);

/// <summary>Validates the entries of a container's root file system archive.</summary>
sealed class TreeRules(bool allowDevices)
{
    /// <summary>
    /// A root file system must contain one of these. They are under <c>usr</c> if <c>sbin</c> and <c>bin</c> are symbolic links.
    /// </summary>
    static readonly string[] entryPoints = ["sbin/init", "bin/sh", "usr/bin/sh", "usr/sbin/init"];

    bool hasEntryPoint;
    string? above;

    /// <returns>Why the archive is rejected, as a clause for a message; null if the check passes.</returns>
    public string? WhyNot(TreeEntry entry)
    {
        var typed = entry.Name;
        if (PartsOf(typed) is not { } parts || PartsOf(entry.StoredName) is null)
        {
            return $"its file '{Readable(typed)}' would be extracted outside the tree. Create the archive with 'tar -C TREE -c .'";
        }
        if (parts.Count == 0 && entry.Type != TarEntryType.Directory)
        {
            return "the root of the tree is not a directory";
        }
        Note(parts, entry.Type);
        return entry.Type switch
        {
            TarEntryType.Directory or TarEntryType.RegularFile or TarEntryType.V7RegularFile or TarEntryType.ContiguousFile or TarEntryType.Fifo => null,
            TarEntryType.HardLink => PartsOf(entry.LinkName) is { Count: > 0 } ? null : LeadsOut(typed, entry),
            TarEntryType.SymbolicLink => IsInside(parts.Count - 1, entry.LinkName) ? null : LeadsOut(typed, entry),
            TarEntryType.BlockDevice or TarEntryType.CharacterDevice => allowDevices ? null
                : $"'{Readable(typed)}' is a device node, which would give a container access to this host's hardware. "
                    + "Create the archive with --exclude='./dev/*', or add it with --allow-devices",
            TarEntryType.SparseFile or TarEntryType.MultiVolume or TarEntryType.TapeVolume or TarEntryType.DirectoryList =>
                $"it has a file of a type that cannot be checked ({entry.Type}). Create the archive with 'tar --format=pax'",
            _ => $"'{Readable(typed)}' has the unknown type '{Readable($"{(char)entry.Type}")}'",
        };
    }

    /// <summary>Checks, after the last entry, that the archive is a root file system.</summary>
    /// <inheritdoc cref="WhyNot"/>
    public string? WhyNoSystem() => hasEntryPoint ? null
        : "it is not a root file system: it has neither sbin/init nor bin/sh"
            + (above is null ? "" : $", but '{Readable(above)}' in it looks like one: archive it with 'tar -C {Readable(above)} -c .'");

    void Note(List<string> parts, TarEntryType kind)
    {
        if (kind != TarEntryType.Directory)
        {
            hasEntryPoint |= entryPoints.Contains(string.Join('/', parts));
            above ??= parts.Count > 1 && entryPoints.Contains(string.Join('/', parts.Skip(1))) ? parts[0] : null;
        }
    }

    static string LeadsOut(string name, TreeEntry entry) =>
        $"its link '{Readable(name)}' points outside the tree, to '{Readable(entry.LinkName)}'";

    /// <returns>The path's components; null if it is absolute or contains "..".</returns>
    static List<string>? PartsOf(string name)
    {
        var parts = name.Split('/').Where(part => part is not ("" or ".")).ToList();
        return name.StartsWith('/') || parts.Contains("..") ? null : parts;
    }

    /// <summary>Whether a symbolic link's target stays in the tree. An absolute target refers to the container's own root.</summary>
    static bool IsInside(int depth, string goal)
    {
        if (goal.StartsWith('/'))
        {
            return true;
        }
        foreach (var part in goal.Split('/').Where(part => part is not ("" or ".")))
        {
            depth += part == ".." ? -1 : 1;
            if (depth < 0)
            {
                return false;
            }
        }
        return true;
    }

    static string Readable(string name) => string.Concat(name.Take(200).Select(letter => char.IsControl(letter) ? '?' : letter));
}
