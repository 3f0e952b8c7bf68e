using System.Text.RegularExpressions;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Chooses the disk among the members of a zip or tar archive.</summary>
/// <param name="name">The archive's name, for messages.</param>
/// <param name="wanted">The number or name of a file in the archive; null to find the disk automatically.</param>
sealed partial class ArchiveListing(string name, string? wanted)
{
    const int MaxEntries = 10_000, MaxShown = 20;

    /// <summary>The same text for all spellings of a member's path.</summary>
    public static string KeyOf(string member) => $"/{string.Join('/', member.Split('/').Where(part => part is not ("" or ".")))}";

    /// <summary>GNU tar gives this folder to the rest of a file that began in the previous volume.</summary>
    public static bool IsContinuation(string member) => KeyOf(member).Contains("/GNUFileParts", StringComparison.Ordinal);

    public static Refusal OneVolume(string archive) => Refusal.Damaged($"{archive} is one volume of a multi-volume archive. Extract all "
        + "volumes in their order with 'tar -xM -f FIRST -f SECOND', and import the disk.");

    /// <exception cref="Refusal">No member is the disk, or another member could be meant too.</exception>
    public string Choose(IEnumerable<Member> listed)
    {
        var members = listed.Where(one => Path.GetFileName(one.Name) is not ("" or ['.', '_', ..])).Take(MaxEntries).ToList();
        var files = members.FindAll(one => one.Target is null);
        if (wanted is null && files.Exists(file => file.Name.EndsWith(".ovf", StringComparison.OrdinalIgnoreCase)))
        {
            throw Refusal.Invalid($"{name} contains an OVF descriptor. Import an OVA, or the extracted .ovf file, with --format ova.");
        }
        if (files is [] || members.Count == MaxEntries)
        {
            throw Refusal.Invalid($"{name} is not the archive of a disk: it has no files, or thousands.");
        }
        if (files.Where((file, at) => Matches(file) || wanted == $"{at + 1}").ToList() is not [var only])
        {
            throw Refusal.Invalid($"{name} has these files: {Describe(files)}. Select one with --disk.");
        }
        if (IsContinuation(only.Name))
        {
            throw OneVolume(name);
        }
        // tar stores a file that is named twice as a link to itself.
        var others = members.FindAll(one => !ReferenceEquals(one, only) && one.Target != KeyOf(only.Name));
        if (others.Exists(one => KeyOf(one.Name) == KeyOf(only.Name)))
        {
            throw Refusal.Invalid($"{name} has several versions of '{only.Name}'. Extract the right one, and import it.");
        }
        bool IsItsFolder(Member link) => link.Target is [_, ..] && KeyOf(only.Name).StartsWith($"{link.Target}/", StringComparison.Ordinal);
        if (others.Find(one => Matches(one) && !IsItsFolder(one)) is { } link)
        {
            throw Refusal.Invalid($"'{link.Name}' in {name} is a link, which is not followed. The archive has these files: "
                + $"{Describe(files)}. Select one by its number with --disk.");
        }
        return only.Name;
    }

    static string Describe(List<Member> files)
    {
        var shown = files.Take(MaxShown).Select((file, at) => $"{at + 1} ({file.Name}, {SizeText.Format(file.Bytes)})");
        return string.Join(", ", files.Count > MaxShown ? shown.Append("…") : shown);
    }

    bool Matches(Member one) =>
        wanted is null ? !Companion().IsMatch(one.Name) : wanted == one.Name || wanted == Path.GetFileName(one.Name);

    /// <summary>Matches files that are commonly published beside a disk image, such as licenses and checksums.</summary>
    [GeneratedRegex(@"((^|/)(readme|licen[cs]e|copying|notice|changelog|vagrantfile|\w*sums?)"
        + @"|\.(txt|md|pdf|html?|json|xml|ya?ml|vmx|asc|sig|(sha|md5)\w*|ds_store))$", RegexOptions.IgnoreCase)]
    private static partial Regex Companion();

    /// <param name="Target">For a link, the key of the member that it names. It is empty if the link leaves the archive.</param>
    public sealed record Member(string Name, long Bytes, string? Target = null)
    {
        public static Member HardLink(string name, string target) => new(name, 0, KeyOf(target));

        public static Member SymbolicLink(string name, string target) =>
            new(name, 0, Path.IsPathRooted(target) ? "" : KeyOf($"{Path.GetDirectoryName(name)}/{target}"));
    }
}
