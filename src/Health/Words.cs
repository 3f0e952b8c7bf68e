namespace OvirtSpm.Health;

/// <summary>Lists and times in the texts of problems.</summary>
static class Words
{
    public const int MostNames = 5;

    /// <summary>The first few names, in quotes.</summary>
    public static string Names(IReadOnlyList<string> names)
    {
        var shown = string.Join(", ", names.Take(MostNames).Select(name => $"'{name}'"));
        return names.Count > MostNames ? $"{shown} and {names.Count - MostNames} more" : shown;
    }

    /// <summary>A noun with its names, such as "disks 'a', 'b'".</summary>
    public static string Named(string noun, IReadOnlyList<string> names) => $"{noun}{(names.Count == 1 ? "" : "s")} {Names(names)}";

    public static string Time(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-dd HH:mm} UTC";

    public static string Duration(TimeSpan time) => time switch
    {
        { TotalMinutes: < 2 } => $"{time.TotalSeconds:0} s",
        { TotalHours: < 2 } => $"{time.TotalMinutes:0} minutes",
        { TotalDays: < 2 } => $"{time.TotalHours:0} hours",
        _ => $"{time.TotalDays:0} days",
    };
}
