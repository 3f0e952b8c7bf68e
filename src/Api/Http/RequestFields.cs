using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Api.Http;

/// <summary>Compares a request with its contract. The serializer would leave a missing field null, and drop an unknown one.</summary>
sealed class RequestFields(JsonSerializerOptions options)
{
    /// <summary>These ask for nothing. The empty name stands for <c>_</c>, with which clients bypass caches.</summary>
    static readonly string[] remarkNames =
    [
        "", "requestid", "correlationid", "traceid", "timestamp", "requester", "requestedby", "by", "user", "author", "reason", "comment",
        "note", "remark", "message", "ticket",
    ];

    /// <summary>The remarks that the request contains. They are the only unknown names that are accepted.</summary>
    public List<string> Remarks { get; } = [];

    /// <summary>An optional field is null, and the serializer would use that in place of its default.</summary>
    public bool HasNullOption { get; private set; }

    /// <exception cref="Refusal">A required field is missing, or a field is unknown.</exception>
    public void Check(JsonElement value, Type type, string path = "")
    {
        var contract = options.GetTypeInfo(type);
        switch (contract.Kind, value.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                CheckObject(value, contract, path is "" ? "" : $"{path}.");
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                CheckItems(value.EnumerateArray(), contract.ElementType!, path);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                CheckItems(value.EnumerateObject().Select(entry => entry.Value), contract.ElementType!, path);
                break;
            case (_, JsonValueKind.Number) when type.IsEnum && !(value.TryGetInt32(out var number) && Enum.IsDefined(type, number)):
                throw Refusal.Invalid($"the field '{path}' has the unknown value {value}.");
        }
    }

    /// <param name="kind"><c>field</c> or <c>parameter</c>.</param>
    /// <exception cref="Refusal">The name is no remark, so ignoring it could do something else than the caller asked for.</exception>
    public void NoteUnknown(string kind, string name, IReadOnlyCollection<string> known, string path = "")
    {
        if (remarkNames.Contains(Plain(name)))
        {
            Remarks.Add(path + name);
            return;
        }
        var advice = known.Count == 0 ? $"This request has no {kind}s." : $"The {kind}s are {string.Join(", ", known)}.";
        if (NearWord.Find(Plain(name), known.Select(Plain)) is { } near)
        {
            advice = $"Did you mean '{path}{known.First(word => Plain(word) == near)}'?";
        }
        throw Refusal.Invalid($"the {kind} '{path}{TextRules.Shown(name)}' is unknown. {advice} Nothing was changed.");
    }

    /// <summary>A name without its case and its separators.</summary>
    static string Plain(string word) => string.Concat(word.Where(char.IsLetterOrDigit)).ToLowerInvariant();

    void CheckItems(IEnumerable<JsonElement> items, Type type, string path)
    {
        foreach (var item in items)
        {
            if (item.ValueKind == JsonValueKind.Null)
            {
                throw Refusal.Invalid($"the field '{path}' must not contain null.");
            }
            Check(item, type, path);
        }
    }

    void CheckObject(JsonElement value, JsonTypeInfo contract, string path)
    {
        var discriminator = contract.PolymorphismOptions?.TypeDiscriminatorPropertyName;
        if (discriminator is not null)
        {
            var kind = value.TryGetProperty(discriminator, out var named) ? $"{named}" : null;
            var operations = contract.PolymorphismOptions!.DerivedTypes;
            if (operations.FirstOrDefault(one => $"{one.TypeDiscriminator}" == kind).DerivedType is not { } type)
            {
                // The serializer reports a missing or unknown operation.
                return;
            }
            contract = options.GetTypeInfo(type);
        }
        var fields = contract.Properties.Where(field => field.Get is not null)
            .ToDictionary(field => field.Name, StringComparer.OrdinalIgnoreCase);
        var missing = fields.Values.Where(IsRequired).ToList();
        foreach (var sent in value.EnumerateObject().Where(sent => sent.Name != discriminator))
        {
            if (!fields.TryGetValue(sent.Name, out var field))
            {
                if (sent.Value.ValueKind != JsonValueKind.Null)
                {
                    NoteUnknown("field", sent.Name, fields.Keys, path);
                }
                continue;
            }
            if (sent.Value.ValueKind == JsonValueKind.Null && IsRequired(field))
            {
                throw Refusal.Invalid($"the field '{path}{field.Name}' must not be null.");
            }
            HasNullOption |= sent.Value.ValueKind == JsonValueKind.Null && !field.IsGetNullable;
            missing.Remove(field);
            Check(sent.Value, field.PropertyType, path + field.Name);
        }
        if (missing is [var first, ..])
        {
            throw Refusal.Invalid($"the request is incomplete: the field '{path}{first.Name}' is missing.");
        }
    }

    static bool IsRequired(JsonPropertyInfo field) => field.AssociatedParameter is { HasDefaultValue: false, IsNullable: false };
}
