namespace OvirtSpm.Terminal;

/// <summary>Abbreviates volume UUIDs for tables. Commands accept a unique prefix in place of a UUID.</summary>
static class VolumeIds
{
    /// <summary>The minimum prefix length for a table that lists all volumes of the pool, and for one that lists only some.</summary>
    public const int AmongAll = 8, AmongSome = 13;

    /// <param name="least">The minimum prefix length.</param>
    /// <returns>
    /// A function that shortens each UUID to a prefix that is unique among the volumes, and leaves other names unchanged.
    /// </returns>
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
