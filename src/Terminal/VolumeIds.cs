namespace OvirtSpm.Terminal;

/// <summary>Beginnings of uuids for tables: every command takes them in place of the uuid.</summary>
static class VolumeIds
{
    /// <summary>Where the table has every volume of the pool, and where it has some.</summary>
    public const int AmongAll = 8, AmongSome = 13;

    /// <param name="least">Characters that are always shown.</param>
    /// <returns>Gives each of them the beginning that only it has. What is no uuid stays whole.</returns>
    public static Func<string, string> Shorten(IEnumerable<string> volumes, int least)
    {
        var uuids = volumes.Where(IsUuid).Distinct().ToList();
        var length = least;
        while (length < 36 && uuids.Select(uuid => uuid[..length]).Distinct().Count() < uuids.Count)
        {
            length++;
        }
        return volume => IsUuid(volume) ? volume[..length].TrimEnd('-') : volume;
    }

    static bool IsUuid(string volume) => Guid.TryParseExact(volume, "D", out _);
}
