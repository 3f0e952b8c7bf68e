namespace OvirtSpm.Contracts;

/// <summary>Suggests the known word that is closest to a mistyped one.</summary>
static class NearWord
{
    /// <summary>The largest edit distance that counts as a typo.</summary>
    const int MaxDistance = 2;

    /// <returns>Null if no word is close enough, or if the distance is at least the length of the typed word.</returns>
    public static string? Find(string typed, IEnumerable<string> known, int maxDistance = MaxDistance) =>
        known.MinBy(word => Distance(typed, word)) is { } near && Distance(typed, near) is var mistakes && mistakes <= maxDistance
            && mistakes < typed.Length ? near : null;

    /// <summary>The edit distance: the number of substitutions, insertions, deletions and adjacent transpositions.</summary>
    static int Distance(string from, string to)
    {
        var rows = new int[from.Length + 1, to.Length + 1];
        for (var i = 0; i <= from.Length; i++)
        {
            for (var j = 0; j <= to.Length; j++)
            {
                rows[i, j] = i == 0 || j == 0 ? i + j : Math.Min(Math.Min(rows[i - 1, j], rows[i, j - 1]) + 1, rows[i - 1, j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                {
                    rows[i, j] = Math.Min(rows[i, j], rows[i - 2, j - 2] + 1);
                }
            }
        }
        return rows[from.Length, to.Length];
    }
}
