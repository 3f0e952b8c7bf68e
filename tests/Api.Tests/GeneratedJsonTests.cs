using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

public sealed class GeneratedJsonTests
{
    [Fact]
    public void Omitted_fields_get_the_same_defaults_as_with_reflection()
    {
        var reflection = new JsonSerializerOptions(WireJson.Options) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };
        var listed = typeof(StatusReply).Assembly.GetExportedTypes()
            .Where(type => type is { IsClass: true, IsAbstract: false } && GeneratedJson.Default.GetTypeInfo(type) is not null).ToList();

        Assert.Contains(typeof(VolumeReply), listed);
        Assert.All(listed, type => Assert.Equal(
            JsonSerializer.Serialize(JsonSerializer.Deserialize("{}", type, reflection), reflection),
            JsonSerializer.Serialize(JsonSerializer.Deserialize("{}", type, WireJson.Options), WireJson.Options)));
    }

    [Fact]
    public void A_type_that_is_not_listed_can_contain_one_that_is() => Assert.Equal(
        """{"first":{"start":1,"length":2}}""", JsonSerializer.Serialize(new { First = new RangeReply(1, 2) }, WireJson.Options));
}
