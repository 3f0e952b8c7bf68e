using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Endpoint metadata: how the audit log describes a change. A handler may replace it with a more precise description.</summary>
/// <param name="Template">
/// The equivalent command. <c>{name}</c> stands for a part of the path or a field of the body, <c>{a.b}</c> for a nested field, and
/// <c>{a|b}</c> for the first one that was sent.
/// </param>
sealed partial record ChangeDescription(string Template)
{
    const int LongestValue = 200;

    public bool Names(string parameter) => Template.Contains($"{{{parameter}}}", StringComparison.Ordinal);

    public string Of(HttpRequest request, JsonElement body) => Placeholder().Replace(Template, found =>
    {
        var values = found.Groups[1].Value.Split('|').Select(name => request.RouteValues[name] as string ?? FieldOf(body, name));
        return string.Concat((values.FirstOrDefault(value => !string.IsNullOrEmpty(value)) ?? "").Take(LongestValue));
    });

    static string FieldOf(JsonElement value, string path)
    {
        foreach (var name in path.Split('.'))
        {
            if (value.ValueKind != JsonValueKind.Object)
            {
                return "";
            }
            // Like the serializer, ignore the case and take the last of several fields.
            value = value.EnumerateObject().Where(field => field.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                .Select(field => field.Value).LastOrDefault();
        }
        return value.ValueKind == JsonValueKind.Array ? string.Join(", ", value.EnumerateArray()) : $"{value}";
    }

    [GeneratedRegex(@"\{([\w.|]+)\}")]
    private static partial Regex Placeholder();
}
