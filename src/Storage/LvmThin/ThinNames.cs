using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Names of logical volumes that tell people which volume it is. The alias itself stands in a tag, as it was typed.</summary>
static partial class ThinNames
{
    /// <summary>Of what is being made and has no name yet.</summary>
    public const string Draft = "spm_new.";

    /// <summary>Longer ones help nobody, and the names of group and volume have to fit one name of the kernel's.</summary>
    const int Longest = 60;

    /// <param name="isTaken">Whatever has the name already, whoever made it.</param>
    public static string Of(string group, VolumeNotes notes, Func<string, bool> isTaken)
    {
        var name = Clean(notes.Alias ?? notes.Name);
        name = name.Length == 0 ? "v" : name;
        if (name.StartsWith("spm", StringComparison.Ordinal) || GroupRules.NewVolumeNameProblem("g", name) is not null)
        {
            // lvm2 keeps words for volumes of its own, each with an underscore, and beginnings; we keep one, too.
            name = "v-" + name.Replace('_', '-');
        }
        return Free(group, name, isTaken);
    }

    /// <summary>The name itself, or with a number behind it.</summary>
    public static string Free(string group, string name, Func<string, bool> isTaken)
    {
        for (var number = 1; ; number++)
        {
            var ending = number == 1 ? "" : $"-{number}";
            var length = Math.Min(name.Length, Longest);
            while (length > 1 && GroupRules.PairProblem(group, name[..length] + ending) is not null)
            {
                length--;
            }
            if (name[..length] + ending is var candidate && !isTaken(candidate))
            {
                return candidate;
            }
        }
    }

    static string Clean(string alias) => Strange().Replace(alias, "-").Trim('-', '.');

    [GeneratedRegex("[^A-Za-z0-9+_.-]+")]
    private static partial Regex Strange();
}
