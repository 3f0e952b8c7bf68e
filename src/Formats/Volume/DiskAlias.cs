using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Formats.Volume;

/// <summary>The name of a disk inside a volume's description: <c>{"DiskAlias":"d1"}</c>.</summary>
public static class DiskAlias
{
    public const string Key = "DiskAlias";

    /// <returns>Null when the description is not JSON, has no alias or an empty one.</returns>
    public static string? Of(string description)
    {
        if (!description.StartsWith('{'))
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(description);
            return document.RootElement.TryGetProperty(Key, out var alias) && alias.ValueKind == JsonValueKind.String && alias.GetString() is { Length: > 0 } name
                ? name
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The description is free text, and oVirt's 210-character limit can truncate JSON. A broken escape throws only in GetString.
            return null;
        }
    }

    /// <returns>A description that carries the alias and nothing else.</returns>
    public static string Describe(string alias) => new JsonObject { [Key] = alias }.ToJsonString(Relaxed);

    /// <returns>The description with another alias. Its other fields stay, and free text becomes oVirt's <c>DiskDescription</c>.</returns>
    public static string Rename(string description, string alias)
    {
        if (!description.StartsWith('{'))
        {
            return description.Length == 0 ? Describe(alias)
                : new JsonObject { [Key] = alias, ["DiskDescription"] = description }.ToJsonString(Relaxed);
        }
        try
        {
            var fields = JsonNode.Parse(description)!.AsObject();
            fields[Key] = alias;
            return fields.ToJsonString(Relaxed);
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException or ArgumentException)
        {
            // The JSON is invalid, for example truncated by oVirt, so its other fields cannot be preserved.
            return Describe(alias);
        }
    }

    // Leave non-ASCII letters unescaped: each escape would take six of the 210 characters.
    private static readonly JsonSerializerOptions Relaxed = new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
}
