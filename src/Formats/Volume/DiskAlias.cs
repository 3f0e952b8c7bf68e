using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Formats.Volume;

/// <summary>The name of a disk inside a volume's description: <c>{"DiskAlias":"d1"}</c>.</summary>
public static class DiskAlias
{
    public const string Key = "DiskAlias";

    /// <summary>oVirt stores a field that is not ASCII as hexadecimal UTF-16LE, and sets its bit in this field.</summary>
    private const string EncodingKey = "Enc";

    private const int AliasBit = 1;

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
                ? (document.RootElement.TryGetProperty(EncodingKey, out var bits) && IsEncoded($"{bits}", out _) ? Decode(name) : name)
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
            if (IsEncoded($"{fields[EncodingKey]}", out var bits) && fields.Remove(EncodingKey) && bits != AliasBit)
            {
                fields[EncodingKey] = $"{bits - AliasBit}";
            }
            return fields.ToJsonString(Relaxed);
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException or ArgumentException)
        {
            // The JSON is invalid, for example truncated by oVirt, so its other fields cannot be preserved.
            return Describe(alias);
        }
    }

    private static bool IsEncoded(string field, out int bits) => int.TryParse(field, out bits) && (bits & AliasBit) != 0;

    /// <remarks>Version 1.0.0 left the bit set when it stored a plain alias.</remarks>
    private static string Decode(string alias) =>
        alias.Length % 4 == 0 && alias.All(char.IsAsciiHexDigit) ? Encoding.Unicode.GetString(Convert.FromHexString(alias)) : alias;

    // Leave non-ASCII letters unescaped: each escape would take six of the 210 characters.
    internal static readonly JsonSerializerOptions Relaxed =
        new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
}
