using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.Tests.NativeProgram;

/// <summary>Commands use generated JSON and nodes use reflection, so the two must agree on every type.</summary>
public sealed class GeneratedJsonTests
{
    static readonly Dictionary<string, (JsonSerializerContext Types, JsonSerializerOptions Options)> contexts = new()
    {
        ["wire"] = (GeneratedJson.Default, GeneratedJson.Wire),
        ["runs"] = (RunJson.Default, RunJson.Stored.Options),
        ["manifests"] = (ManifestJson.Default, ManifestJson.Stored.Options),
    };

    public static TheoryData<string> Contexts => [.. contexts.Keys];

    [Theory]
    [MemberData(nameof(Contexts))]
    public void Generated_and_reflected_code_read_and_write_the_same_also_when_fields_are_omitted(string context)
    {
        var (types, generated) = contexts[context];
        var infos = types.GetType().GetProperties().Select(property => property.PropertyType)
            .Where(type => type.IsSubclassOf(typeof(JsonTypeInfo)))
            .Select(type => WireJson.Options.GetTypeInfo(type.GenericTypeArguments[0])).Where(info => info.Kind == JsonTypeInfoKind.Object)
            .ToList();

        Assert.NotEmpty(infos);
        Assert.All(infos.SelectMany(info => VariantsOf(info).Select(json => (info.Type, Json: json.ToJsonString()))), one =>
        {
            var reflected = JsonSerializer.Deserialize(one.Json, one.Type, WireJson.Options);
            var read = JsonSerializer.Deserialize(one.Json, one.Type, generated);
            Assert.Equal(Write(reflected, one.Type, WireJson.Options), Write(read, one.Type, WireJson.Options));
            Assert.Equal(Write(reflected, one.Type, WireJson.Options), Write(reflected, one.Type, generated));
            // A request is sent by its type at run time, which may need the discriminator of its base.
            Assert.Equal(Write(reflected, typeof(object), WireJson.Options), Write(reflected, typeof(object), generated, one.Type));
        });
    }

    [Fact]
    public void Every_body_and_every_reply_of_the_client_is_generated()
    {
        var calls = typeof(NodeClient).GetMethods().Concat(typeof(TunnelClient).GetMethods())
            .Where(call => call.ReturnType.IsSubclassOf(typeof(Task)) && !call.IsGenericMethod);
        var needed = calls.SelectMany(call => call.GetParameters().Select(one => one.ParameterType))
            .Where(type => type.Assembly == typeof(StatusReply).Assembly && type.IsClass && !type.IsAssignableTo(typeof(IRoutedRequest)))
            .ToList();
        foreach (var route in PoolRoutes.All.Concat(DiskChangeRoutes.All))
        {
            needed.AddRange(route.Bind.Method.GetParameters().Select(one => one.ParameterType).Where(type => type == route.Request));
            needed.AddRange(route.Request.GetInterfaces().Where(one => one.Name == typeof(IPoolRequest<>).Name)
                .Select(one => one.GenericTypeArguments[0]));
        }
        Assert.Contains(typeof(ChannelRequest), needed);
        Assert.Contains(typeof(VolumeReply), needed);
        Assert.All(needed, type => Assert.True(GeneratedJson.Wire.TryGetTypeInfo(type, out _), $"List {type} in GeneratedJson."));
    }

    [Fact]
    public void Any_list_of_a_generated_type_can_be_printed_but_no_other_type()
    {
        List<RangeReply> ranges = [new(1, 2)];
        Assert.Equal("""[{"start":1,"length":2}]""", JsonSerializer.Serialize(ranges.Select(one => one), GeneratedJson.Of<object>()));
        Assert.Throws<NotSupportedException>(() => JsonSerializer.Serialize(new { First = ranges[0] }, GeneratedJson.Of<object>()));
    }

    /// <param name="instead">The type to use if the options lack <paramref name="type"/>.</param>
    /// <returns>The JSON, or the failure of a computed property that depends on an omitted field.</returns>
    static string Write(object? value, Type type, JsonSerializerOptions options, Type? instead = null)
    {
        try
        {
            return JsonSerializer.Serialize(value, options.TryGetTypeInfo(type, out _) ? type : instead!, options);
        }
        catch (Exception omitted) when (omitted is NullReferenceException or ArgumentNullException)
        {
            return omitted.GetType().Name;
        }
    }

    /// <summary>For each concrete type: an object with all fields, one with none, and one without each field.</summary>
    static IEnumerable<JsonObject> VariantsOf(JsonTypeInfo info)
    {
        foreach (var whole in ObjectsOf(info, depth: 0))
        {
            var fields = whole.Select(field => field.Key)
                .Where(name => name != info.PolymorphismOptions?.TypeDiscriminatorPropertyName).ToList();
            foreach (var omitted in fields.Select(name => new List<string> { name }).Append(fields).Append([]))
            {
                var variant = whole.DeepClone().AsObject();
                omitted.ForEach(name => variant.Remove(name));
                yield return variant;
            }
        }
    }

    static IEnumerable<JsonObject> ObjectsOf(JsonTypeInfo info, int depth)
    {
        if (info.PolymorphismOptions is not { } kinds)
        {
            var fields = info.Properties.Where(field => field.Get is not null);
            return [new(fields.Select(field => KeyValuePair.Create(field.Name, SampleOf(field.PropertyType, depth + 1))))];
        }
        return kinds.DerivedTypes.Select(kind =>
        {
            var sample = ObjectsOf(WireJson.Options.GetTypeInfo(kind.DerivedType), depth).Single();
            sample.Insert(0, kinds.TypeDiscriminatorPropertyName, $"{kind.TypeDiscriminator}");
            return sample;
        });
    }

    static JsonNode? SampleOf(Type declared, int depth)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        var info = WireJson.Options.GetTypeInfo(type);
        return info.Kind switch
        {
            not JsonTypeInfoKind.None when depth > 4 && !type.IsValueType => null,
            JsonTypeInfoKind.Object => ObjectsOf(info, depth).First(),
            JsonTypeInfoKind.Enumerable => new JsonArray(SampleOf(info.ElementType!, depth)),
            JsonTypeInfoKind.Dictionary => new JsonObject { [$"{SampleOf(info.KeyType!, depth)}"] = SampleOf(info.ElementType!, depth) },
            _ => JsonSerializer.SerializeToNode(ValueOf(type), WireJson.Options),
        };
    }

    static object ValueOf(Type type) => type.Name switch
    {
        _ when type.IsEnum => Enum.GetValues(type).Cast<object>().Last(),
        nameof(String) => "Grüße <&>",
        nameof(Boolean) => true,
        nameof(Guid) => new Guid("a0010000-0000-4000-8000-000000000000"),
        nameof(DateTimeOffset) => DateTimeOffset.UnixEpoch.AddDays(1),
        nameof(TimeSpan) => TimeSpan.FromSeconds(7),
        nameof(JsonObject) => new JsonObject { ["key"] = new JsonArray(7, true, "word") },
        "Byte[]" => new byte[] { 7 },
        _ => 7,
    };
}
