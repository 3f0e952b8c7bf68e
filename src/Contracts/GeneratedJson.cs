using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OvirtSpm.Contracts;

/// <summary>The JSON of requests, replies and <c>--json</c> output, for clients. It needs no reflection, which native code lacks.</summary>
/// <remarks>Generated code resets an <c>init</c> property that the JSON omits, so a property with a default needs <c>set</c>.</remarks>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
sealed partial class GeneratedJson : JsonSerializerContext
{
    public static JsonSerializerOptions Wire => field ??= Format(
        Default, Words<HandOverStage>(), Words<InstantRole>(), Words<LiveEnding>(), Words<NextStep>(), Words<RestartOutcome>());

    /// <exception cref="NotSupportedException">The type is not listed.</exception>
    public static JsonTypeInfo<T> Of<T>() => (JsonTypeInfo<T>)Wire.GetTypeInfo(typeof(T));

    /// <summary>The format that generated and reflected code share.</summary>
    public static JsonSerializerOptions Format(IJsonTypeInfoResolver types, params JsonConverter[] enums)
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            TypeInfoResolver = types,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };
        Array.ForEach(enums, options.Converters.Add);
        options.MakeReadOnly();
        return options;
    }

    public static JsonConverter Words<T>() where T : struct, Enum => new JsonStringEnumConverter<T>(JsonNamingPolicy.CamelCase);
}
