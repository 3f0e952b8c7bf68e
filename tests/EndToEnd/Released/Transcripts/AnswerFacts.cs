using System.Text.Json;
using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// <summary>What a script can rely on in an answer: its JSON fields or its rows, without the values that differ from run to run.</summary>
static partial class AnswerFacts
{
    /// <summary>These fields hold messages, whose wording may change.</summary>
    static readonly string[] Messages = [".error", ".text", ".title", ".warning", ".warnings[]"];

    /// <summary>A forecast exists only if the space has shrunk quickly enough. These are its field, its metric and its problem.</summary>
    const string Forecast = "secondsToFull", ForecastMetric = "spm_space_full_in_seconds", ForecastProblem = "space-forecast";

    public static HashSet<string> Of(Answer answer)
    {
        if (ParseJson(answer.Output) is { } reply)
        {
            return [.. Fields(reply, "").Where(fact => !IsRacy(answer.Line, fact))];
        }
        if (answer.ExitCode == 0)
        {
            var rows = answer.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            return [.. rows.Where(row => !IsForecast(row)).SelectMany(FactsOfRow)];
        }
        return ParseJson(answer.Error.Split('\n')[^1]) is { } error ? [.. Fields(error, "")] : [];
    }

    /// <summary>A cancelled transfer may end before the reply is written, and a guest's disk is watched again only after a merge.</summary>
    static bool IsRacy(string line, string fact)
    {
        if (line.StartsWith("http DELETE /transfers/", StringComparison.Ordinal))
        {
            return fact.Split(' ') is [_, ".state" or ".canCancel" or ".hasEnded", ..];
        }
        return fact.StartsWith("field .growth.", StringComparison.Ordinal);
    }

    /// <summary>A line with several commands can print both text and JSON.</summary>
    static IEnumerable<string> FactsOfRow(string row) =>
        ParseJson(row) is { ValueKind: JsonValueKind.Object } reply ? Fields(reply, "") : [$"row {Normalize(row)}"];

    static JsonElement? ParseJson(string text)
    {
        try
        {
            return JsonSerializer.Deserialize<JsonElement>(text);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    static IEnumerable<string> Fields(JsonElement value, string path) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().Where(field => field.Name != Forecast)
            .SelectMany(field => Fields(field.Value, $"{path}.{field.Name}")),
        JsonValueKind.Array => value.EnumerateArray().Where(item => !IsForecast(item))
            .SelectMany(item => Fields(item, $"{path}[]")).Append($"field {path} is an array"),
        JsonValueKind.String when Messages.Any(name => path.EndsWith(name, StringComparison.Ordinal)) => [$"field {path} is a message"],
        JsonValueKind.String => [$"field {path} = \"{Normalize(value.GetString()!)}\""],
        JsonValueKind.Number when !path.EndsWith(".virtualSizeBytes", StringComparison.Ordinal) => [$"field {path} is a number"],
        _ => [$"field {path} = {value.GetRawText()}"],
    };

    static bool IsForecast(string row) =>
        row.Contains(ForecastMetric, StringComparison.Ordinal) || row.Contains(ForecastProblem, StringComparison.Ordinal);

    static bool IsForecast(JsonElement item) =>
        item.ValueKind == JsonValueKind.Object && item.TryGetProperty("code", out var code) && $"{code}" == ForecastProblem;

    static string Normalize(string text)
    {
        text = Identifier().Replace(text, "ID");
        text = Time().Replace(text, "TIME");
        text = Digest().Replace(text, "#");
        text = Number().Replace(text, "#");
        text = KernelInterface().Replace(text, "IO");
        return Spaces().Replace(text.Trim(), " ");
    }

    /// <summary>A UUID, one in LVM's form, or the name of a QEMU node.</summary>
    [GeneratedRegex(@"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\w{6}(-\w{4}){5}-\w{6}|(disk|spm)-[\w-]{22}")]
    private static partial Regex Identifier();

    /// <summary>A backup is named after its time, and gets a number if another one has begun in the same second.</summary>
    [GeneratedRegex(@"\d{4}-\d\d-\d\d[T ][\d:.+]+Z?|\d{8}-\d{6}(-\d\b)?")]
    private static partial Regex Time();

    [GeneratedRegex("[0-9a-f]{8,}")]
    private static partial Regex Digest();

    [GeneratedRegex(@"\b\d+(\.\d+)?( [KMGT]iB| B)?")]
    private static partial Regex Number();

    [GeneratedRegex("^(io_uring|threads)$|(?<=NBD by ).*")]
    private static partial Regex KernelInterface();

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();
}
