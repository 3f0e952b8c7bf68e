using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Guests.Tests;

/// <summary>The nodes of 1.5.0 send these forms, and refuse a field that they do not know.</summary>
public sealed class RequestFormTests
{
    [Theory]
    [InlineData("""{"action":"find","guest":"web","direct":true,"force":false}""")]
    [InlineData("""{"action":"register","guest":"web","xml":"<domain/>","direct":false,"force":false,"restart":true}""")]
    [InlineData("""{"action":"unregister","guest":"web","direct":false,"force":true}""")]
    [InlineData("""{"action":"setDisk","guest":"web","names":["vdb"],"direct":true,"force":false}""")]
    [InlineData("""{"action":"releaseDisk","guest":"web","names":["0f8fad5b-d9cb-469f-a165-70867728950e"],"direct":true,"force":false}""")]
    [InlineData("""{"action":"endRollback","guest":"web","data":"AQI=","direct":false,"force":false}""")]
    [InlineData("""{"action":"sources","guest":"","direct":true,"force":false,"definitions":["<domain/>"]}""")]
    [InlineData("""{"action":"users","guest":"","direct":false,"force":false}""")]
    public void A_step_on_a_definition_keeps_its_form(string sent) => AssertKept<DefinitionStep>(sent);

    [Theory]
    [InlineData("""{"action":"read"}""")]
    [InlineData("""{"action":"putSnapshot","name":"monday","disks":{"a":"2027-01-08T10:00:00+00:00"}}""")]
    [InlineData("""{"action":"readArchive"}""")]
    [InlineData("""{"action":"block","name":"spm guest delete web"}""")]
    public void A_step_on_a_record_keeps_its_form(string sent) => AssertKept<RecordStep>(sent);

    static void AssertKept<T>(string sent)
    {
        var written = JsonSerializer.Serialize<object?>(JsonSerializer.Deserialize<T>(sent, WireJson.Options), WireJson.Options);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(sent), JsonNode.Parse(written)), written);
    }
}
