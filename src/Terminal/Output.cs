using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace OvirtSpm.Terminal;

/// <summary>Prints command results as JSON or tables. Nothing else goes to stdout.</summary>
static class Output
{
    public const string Changed = "changed";

    /// <summary>Only the commands of the full program print types that have no generated code.</summary>
    static JsonTypeInfo AnyType => FullProgram.IsLinked ? WireJson.Options.GetTypeInfo(typeof(object)) : GeneratedJson.Of<object>();

    /// <param name="to">Defaults to stdout.</param>
    public static void WriteJson<T>(T value, TextWriter? to = null)
    {
        if (to is null && CollectedOutput.Current is { } collected)
        {
            collected.Json = ToJson(value);
            return;
        }
        (to ?? Console.Out).WriteLine(JsonSerializer.Serialize(value, AnyType));
    }

    public static JsonNode? ToJson<T>(T value) => JsonSerializer.SerializeToNode(value, AnyType);

    public static void Print<T>(bool asJson, T reply, string sentence)
    {
        if (asJson)
        {
            Output.WriteJson(reply);
        }
        else
        {
            Console.Out.WriteLine(sentence);
        }
    }

    /// <summary>Prints a reply with the field <c>changed</c>, unless it has that already. A list has no place for it.</summary>
    public static void WriteChange<T>(T reply, bool changed)
    {
        var json = ToJson(reply);
        (json as JsonObject)?.TryAdd(Changed, changed);
        WriteJson(json);
    }

    /// <summary>Prints the result of a command that a script may repeat.</summary>
    public static void PrintChange<T>(bool asJson, T reply, bool changed, string sentence)
    {
        if (asJson)
        {
            WriteChange(reply, changed);
        }
        else
        {
            Console.Out.WriteLine(sentence);
        }
    }

    public static bool Confirm()
    {
        if (Console.IsInputRedirected)
        {
            return false;
        }
        Console.Error.Write("Proceed? [y/N] ");
        return ReadAnswer() is "y" or "Y" or "yes";
    }

    /// <exception cref="OperationCanceledException">The user has pressed Ctrl-C, which does not end a read by itself.</exception>
    public static string ReadAnswer() =>
        Task.Run(Console.ReadLine).WaitAsync(Interruption.Signaled).GetAwaiter().GetResult()?.Trim() ?? "";

    /// <returns>The exit code.</returns>
    public static int Report(CheckReport report, bool asJson)
    {
        if (CollectedOutput.Current is { } collected)
        {
            collected.Report = report;
        }
        else if (asJson)
        {
            WriteJson(report);
        }
        else
        {
            foreach (var line in report.Findings)
            {
                Console.Out.WriteLine($"{LabelOf(line),-6} {line.Place}: {line.Text}");
            }
        }
        return report.Ok ? 0 : 1;
    }

    static string LabelOf(Finding finding) => finding switch
    {
        { Ok: false } => "WRONG",
        { IsNote: true } => "note",
        _ => "ok",
    };

    public static void WriteTable(string[] columns, IEnumerable<string[]> rows)
    {
        // A reply may lack a field that its type requires, and one such record must not break the list.
        rows = rows.Select(row => Array.ConvertAll(row, cell => cell ?? ""));
        if (CollectedOutput.Current is { } collected)
        {
            collected.Tables.Add((columns, [.. rows]));
            return;
        }
        var lines = rows.Select(row => Array.ConvertAll(row, PlainText.Line)).ToList();
        var widths = columns.Select((name, at) => Math.Max(name.Length, lines.Count == 0 ? 0 : lines.Max(row => row[at].Length))).ToArray();
        if (columns.Any(name => name.Length > 0))
        {
            Console.Out.WriteLine(Line(columns, widths));
        }
        foreach (var row in lines)
        {
            Console.Out.WriteLine(Line(row, widths));
        }
    }

    static string Line(string[] cells, int[] widths) =>
        string.Join("  ", cells.Select((cell, at) => cell.PadRight(widths[at]))).TrimEnd();
}
