using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Formats.Volume;

/// <summary>Reads and writes single fields of a volume's description.</summary>
internal static class DescriptionFields
{
    /// <returns>Null if the description is not JSON, or lacks the field.</returns>
    public static JsonNode? Get(string? description, string key) =>
        description?.Contains(key, StringComparison.Ordinal) == true ? Parse(description)?[key] : null;

    public static bool IsTrue(string? description, string key) => Get(description, key)?.GetValueKind() == JsonValueKind.True;

    /// <param name="value">Null removes the field.</param>
    /// <returns>The changed description. Free text becomes oVirt's <c>DiskDescription</c>.</returns>
    public static string Set(string description, string key, JsonNode? value)
    {
        var fields = Parse(description) ?? (description.Length == 0 ? [] : new JsonObject { ["DiskDescription"] = description });
        fields.Remove(key);
        if (value is not null)
        {
            fields[key] = value;
        }
        return fields.Count == 0 ? "" : fields.ToJsonString(DiskAlias.Relaxed);
    }

    private static JsonObject? Parse(string description)
    {
        try
        {
            // Duplicate keys and broken escapes throw only when the fields are accessed and written.
            return JsonNode.Parse(description) is JsonObject { Count: >= 0 } fields && fields.ToJsonString() is not "" ? fields : null;
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }
}
