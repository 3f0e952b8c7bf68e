using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>The tables of the reference pages, found by the heading of their first column.</summary>
static partial class ReferencePage
{
    public const string Name = "docs/reference/*.md or src/Api/README.md";

    static readonly Lazy<IReadOnlyList<Row>> rows = new(() => [.. CommandPages.All.SelectMany(Read)]);

    /// <summary>Every row of every table whose first column has this heading.</summary>
    public static IReadOnlyList<Row> Rows(string firstColumn) => [.. rows.Value.Where(row => row.Table == firstColumn)];

    /// <summary>What stands between the heading of its section and a table.</summary>
    public static string Above(string firstColumn)
    {
        var first = Rows(firstColumn)[0];
        var before = File.ReadLines(first.Page).Take(first.Line - 3).ToList();
        return string.Join('\n', before.Skip(before.FindLastIndex(line => line.StartsWith('#')) + 1)).Trim();
    }

    /// <summary>The options that a command's row lists in its link to the shared options, directly or as a named set.</summary>
    public static IEnumerable<string> SharedOptions(Row row)
    {
        var listed = SharedLink().Match(row["meaning"]).Groups[1].Value;
        var sets = Rows("option set").Where(set => listed.Contains(set["option set"], StringComparison.Ordinal));
        return sets.SelectMany(set => set.Code("options")).Concat(CodeSpan().Matches(listed).Select(span => span.Groups[1].Value));
    }

    /// <param name="Table">The heading of the first column.</param>
    public sealed record Row(string Table, string Page, int Line, IReadOnlyDictionary<string, string> Cells)
    {
        public string this[string column] => Cells.TryGetValue(column, out var text)
            ? text : throw new KeyNotFoundException($"{Page}:{Line}: the table '{Table}' has no column '{column}'");

        /// <summary>What is set as code in a cell.</summary>
        public IReadOnlyList<string> Code(string column) => [.. CodeSpan().Matches(this[column]).Select(span => span.Groups[1].Value)];
    }

    static IEnumerable<Row> Read(string page)
    {
        var lines = File.ReadAllLines(page);
        string[] columns = [];
        for (var at = 0; at < lines.Length; at++)
        {
            if (!lines[at].StartsWith('|'))
            {
                columns = [];
            }
            else if (columns.Length == 0)
            {
                columns = Cells(lines[at++]); // the line below it only draws
            }
            else
            {
                var cells = Cells(lines[at]);
                Assert.True(cells.Length == columns.Length,
                    $"{page}:{at + 1}: {cells.Length} cells below {columns.Length} columns; a | inside a cell is written \\|");
                yield return new Row(columns[0], page, at + 1, columns.Zip(cells).ToDictionary(pair => pair.First, pair => pair.Second));
            }
        }
    }

    static string[] Cells(string line) => [.. Bar().Split(line.Trim()[1..^1]).Select(cell => cell.Replace(@"\|", "|", StringComparison.Ordinal).Trim())];

    [GeneratedRegex(@"(?<!\\)\|")]
    private static partial Regex Bar();

    [GeneratedRegex(@"\[([^\[\]]+)\]\([./a-z]*README\.md#shared-options\)")]
    private static partial Regex SharedLink();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex CodeSpan();
}
