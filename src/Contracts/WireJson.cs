using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OvirtSpm.Contracts;

/// <summary>The format of <see cref="GeneratedJson"/> for any type, by reflection. Nodes and stored data use it.</summary>
static class WireJson
{
    public static readonly JsonSerializerOptions Options =
        GeneratedJson.Format(new DefaultJsonTypeInfoResolver(), new JsonStringEnumConverter(JsonNamingPolicy.CamelCase));
}
