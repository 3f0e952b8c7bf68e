using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Formats.Volume;

/// <summary>Marks a disk as protected inside its description: <c>{"DiskAlias":"db","SpmProtected":true}</c>.</summary>
/// <remarks>Snapshots, merges and moves already pass the description on to the disk's next top volume, in every release.</remarks>
public static class ProtectionLabel
{
    private const string Key = "SpmProtected";

    public static bool IsProtected(this VolumeSlot? slot) => IsIn(slot?.Description);

    public static VolumeSlot WithProtection(this VolumeSlot slot, bool isOn) => slot with { Description = Set(slot.Description, isOn) };

    public static bool IsIn(string? description) => description?.Contains(Key, StringComparison.Ordinal) == true
        && FieldsOf(description)?[Key]?.GetValueKind() == JsonValueKind.True;

    /// <returns>The description with or without the label. Free text becomes oVirt's <c>DiskDescription</c>.</returns>
    public static string Set(string description, bool isOn)
    {
        if (IsIn(description) == isOn)
        {
            return description;
        }
        var fields = FieldsOf(description) ?? (description.Length == 0 ? [] : new JsonObject { ["DiskDescription"] = description });
        fields.Remove(Key);
        if (isOn)
        {
            fields[Key] = true;
        }
        return fields.Count == 0 ? "" : fields.ToJsonString(DiskAlias.Relaxed);
    }

    private static JsonObject? FieldsOf(string description)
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
