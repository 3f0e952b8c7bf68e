using System.Text;
using System.Text.Json;

namespace OvirtSpm.Api.Web;

/// <summary>What the page shows, as rows that have a kind and a name. Each knows when it changed last.</summary>
/// <remarks>
/// A looker says how far he has read, and gets what is newer, as it is now. There are no queues: whoever reads slowly misses what was between, and costs no
/// memory.
/// </remarks>
sealed class LiveRows
{
    readonly Lock gate = new();
    readonly Dictionary<string, Dictionary<string, Row>> kinds = [];
    TaskCompletionSource news = NewSource();
    long last;

    /// <param name="now">All rows of this kind: the others are gone.</param>
    public void Put(string kind, IEnumerable<(string Name, object Value)> now)
    {
        // Thousands of rows: nobody who reads waits for them.
        var texts = now.Select(row => (row.Name, Text: JsonSerializer.Serialize(row.Value, WireJson.Options))).ToList();
        lock (gate)
        {
            if (!kinds.TryGetValue(kind, out var rows))
            {
                kinds[kind] = rows = [];
            }
            var before = last;
            var gone = rows.Where(row => row.Value.Text is not null).Select(row => row.Key).ToHashSet();
            foreach (var (name, text) in texts)
            {
                gone.Remove(name);
                Set(rows, name, text);
            }
            foreach (var name in gone)
            {
                // Kept as a name without a text, for those who still have it.
                Set(rows, name, null);
            }
            if (last != before)
            {
                news.SetResult();
                news = NewSource();
            }
        }
    }

    public void Put(string kind, object value) => Put(kind, [("", value)]);

    /// <summary>For the case that nobody looks any more.</summary>
    public void Clear()
    {
        lock (gate)
        {
            kinds.Clear();
        }
    }

    /// <param name="seen">0 for everything.</param>
    /// <returns>Null when nothing changed; otherwise a JSON list of <c>[kind, name, value]</c>, without a value for what is gone.</returns>
    public (long Seen, string? Text) Since(long seen)
    {
        lock (gate)
        {
            if (seen >= last)
            {
                return (seen, null);
            }
            var text = new StringBuilder("[");
            foreach (var (kind, rows) in kinds)
            {
                foreach (var (name, row) in rows)
                {
                    if (row.Changed > seen && (seen > 0 || row.Text is not null))
                    {
                        text.Append(text.Length > 1 ? "," : "").Append("[\"").Append(kind).Append("\",").Append(JsonSerializer.Serialize(name, WireJson.Options));
                        text.Append(row.Text is null ? "" : ",").Append(row.Text).Append(']');
                    }
                }
            }
            return (last, text.Length > 1 ? text.Append(']').ToString() : null);
        }
    }

    public Task NewsSince(long seen)
    {
        lock (gate)
        {
            return seen < last ? Task.CompletedTask : news.Task;
        }
    }

    void Set(Dictionary<string, Row> rows, string name, string? text)
    {
        if (!rows.TryGetValue(name, out var row) || row.Text != text)
        {
            rows[name] = new Row(text, ++last);
        }
    }

    static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    readonly record struct Row(string? Text, long Changed);
}
