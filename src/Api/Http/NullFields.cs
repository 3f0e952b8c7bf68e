using System.Text.Json;

namespace OvirtSpm.Api.Http;

/// <summary>Removes the null fields from a request's body, so that they get their defaults.</summary>
static class NullFields
{
    public static MemoryStream Remove(JsonElement body)
    {
        var copy = new MemoryStream();
        using (var writer = new Utf8JsonWriter(copy))
        {
            Write(body, writer);
        }
        copy.Position = 0;
        return copy;
    }

    static void Write(JsonElement value, Utf8JsonWriter writer)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var field in value.EnumerateObject().Where(field => field.Value.ValueKind != JsonValueKind.Null))
                {
                    writer.WritePropertyName(field.Name);
                    Write(field.Value, writer);
                }
                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                {
                    Write(item, writer);
                }
                writer.WriteEndArray();
                break;
            default:
                writer.WriteRawValue(value.GetRawText());
                break;
        }
    }
}
