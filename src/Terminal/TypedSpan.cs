using System.Globalization;

namespace OvirtSpm.Terminal;

/// <summary>Parses a duration: <c>30m</c> (minutes), <c>2h</c>, <c>3d</c>, <c>2w</c>.</summary>
static class TypedSpan
{
    /// <summary>The upper limit for a duration: about a thousand years.</summary>
    const double MaxSeconds = 3.2e10;

    /// <returns>Null if the text is not a valid duration.</returns>
    public static TimeSpan? Parse(string given)
    {
        var unit = given is [.., var last] ? last switch { 's' => 1, 'm' => 60, 'h' => 3600, 'd' => 86_400, 'w' => 604_800, _ => 0 } : 0;
        return unit > 0 && double.TryParse(given[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count)
            && count * unit < MaxSeconds
            ? TimeSpan.FromSeconds(count * unit) : null;
    }
}
