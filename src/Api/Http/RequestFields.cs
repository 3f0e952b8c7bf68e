using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OvirtSpm.Api.Http;

/// <summary>Compares a request with its contract. The serializer would leave a missing field null, and drop an unknown one.</summary>
sealed class RequestFields(JsonSerializerOptions options)
{
    /// <summary>A shorter name is a misspelling only with one mistake: two would turn most short words into each other.</summary>
    const int LongName = 8;

    /// <summary>The names that the route does not know. They are accepted, because a later release may send them.</summary>
    public List<string> Unknown { get; } = [];

    /// <summary>An optional field is null, and the serializer would use that in place of its default.</summary>
    public bool HasNullOption { get; private set; }

    /// <exception cref="Refusal">A required field is missing, or a known one is misspelled.</exception>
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

    /// <summary>A name without its case and its separators.</summary>
    public static string Plain(string word) => string.Concat(word.Where(char.IsLetterOrDigit)).ToLowerInvariant();

    /// <param name="kind"><c>field</c> or <c>parameter</c>.</param>
    public void NoteUnknown(string kind, string name, IEnumerable<string> known, string path = "")
    {
        var typed = Plain(name);
        // A name with two more letters, such as 'requester', is a word of its own. But 'snapshotId' means 'snapshot', and ignoring it
        // would copy other content.
        var meansItsStem = typed.EndsWith("id", StringComparison.Ordinal) && typed != "requestid";
        bool IsStem(string word) =>
            !meansItsStem && typed.Length == word.Length + 2 && typed.StartsWith(Plain(word), StringComparison.Ordinal);

        var candidates = known.Where(word => Math.Abs(word.Length - typed.Length) <= 2 && !IsStem(word)).ToList();
        if (NearWord.Find(typed, candidates.Select(Plain), typed.Length < LongName ? 1 : 2) is { } near)
        {
            var meant = candidates.First(word => Plain(word) == near);
            throw Refusal.Invalid($"the {kind} '{path}{name}' is unknown. Did you mean '{path}{meant}'? Nothing was changed.");
        }
        Unknown.Add(path + name);
    }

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
