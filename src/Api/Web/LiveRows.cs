using System.Text;
using System.Text.Json;

namespace OvirtSpm.Api.Web;

/// <summary>The data of the web UI, as rows keyed by kind and name. Each row records the version of its last change.</summary>
/// <remarks>
/// A viewer passes the last version that it has seen, and gets the current value of each newer row. There are no queues, so a slow viewer
/// skips intermediate values and uses no extra memory.
/// </remarks>
sealed class LiveRows
{
    readonly Lock gate = new();
    readonly Dictionary<string, Dictionary<string, Row>> kinds = [];
    TaskCompletionSource news = NewSource();
    long last;

    /// <param name="now">All current rows of this kind. Other rows are deleted.</param>
    public void Put(string kind, IEnumerable<(string Name, object Value)> now)
    {
        // Serialize outside the lock, so that thousands of rows do not block readers.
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
                // Keep a tombstone for the viewers that still have the row.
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

    /// <param name="seen">The last version that the viewer has seen; 0 returns all rows.</param>
    /// <returns>
    /// The current version, and a JSON list of <c>[kind, name, value]</c>, or null if nothing has changed. A deleted row has no value.
    /// </returns>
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
