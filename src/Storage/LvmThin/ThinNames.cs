using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Derives readable LV names from aliases. The exact alias is stored in a tag.</summary>
static partial class ThinNames
{
    /// <summary>The prefix of a draft's temporary name.</summary>
    public const string Draft = "spm_new.";

    /// <summary>
    /// The length limit, which keeps names readable. The group and LV names together must also fit in a device-mapper name.
    /// </summary>
    const int Longest = 60;

    /// <param name="isTaken">Whether a name is in use, even by a foreign LV.</param>
    public static string Of(string group, VolumeNotes notes, Func<string, bool> isTaken)
    {
        var name = Clean(notes.Alias ?? notes.Name);
        name = name.Length == 0 ? "v" : name;
        if (name.StartsWith("spm", StringComparison.Ordinal) || GroupRules.NewVolumeNameProblem("g", name) is not null)
        {
            // lvm2 reserves certain prefixes, and substrings that contain an underscore. The prefix "spm" is reserved, too.
            name = "v-" + name.Replace('_', '-');
        }
        return Free(group, name, isTaken);
    }

    /// <summary>Returns the name, shortened and numbered as necessary to make it valid and unique.</summary>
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

    static string Clean(string alias) => InvalidCharacters().Replace(alias, "-").Trim('-', '.');

    [GeneratedRegex("[^A-Za-z0-9+_.-]+")]
    private static partial Regex InvalidCharacters();
}
