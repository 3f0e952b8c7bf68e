using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Tests.Surface;

public sealed class OpenApiTests : IAsyncLifetime
{
    const string Name = "src/Api/openapi.json";

    /// <summary>What a node in a script has not got.</summary>
    static readonly string[] refused =
    [
        "postDefinitionMigration", "postTunnels", "getTunnel", "deleteTunnel", "postHostEvacuation", "postHostReturn",
        "getAuthorityKey", "postAuthorityRenew", "getTransferVolumeContent", "postTransferChannels", "postChannelContent",
        "postChannelFinish", "deleteChannel", "postTransferDelegation", "postDefinitionClones", "postDefinitionSnapshots",
        "postDefinitionSnapshotDeletion", "postDefinitionRevert", "postTransferMemory", "postTransferVolumeContent", "getGuestTaskNbd",
    ];

    readonly CancellationTokenSource ended = new();
    readonly ScriptedDisks disks = new();
    readonly ScriptedTasks tasks = new();
    ServedNode served = null!;
    HttpClient http = null!;

    public async ValueTask InitializeAsync()
    {
        var node = new ScriptedNode
        {
            Known = [new(1, "a", "live", 1, "http://a", "spm", 1, null, null, 0, false)], Found = ScriptedNode.Volume, Tasks = tasks, Transfers = disks,
        };
        served = await ServedNode.StartAsync(node);
        http = new HttpClient { BaseAddress = new Uri(served.Url) };
        _ = disks.Open(ended.Token);
        await disks.Outgoing.Opened;
    }

    public async ValueTask DisposeAsync()
    {
        await ended.CancelAsync();
        http.Dispose();
        await served.DisposeAsync();
        ended.Dispose();
    }

    [Fact]
    public async Task The_document_is_made_from_the_routes_as_they_are()
    {
        var made = await ApiDocumentMaker.MakeAsync();
        var file = Clone.At(Name);
        var (now, kept) = (made.Split('\n'), (await File.ReadAllTextAsync(file)).Split('\n'));
        if (!now.SequenceEqual(kept))
        {
            var fresh = Path.Combine(AppContext.BaseDirectory, "openapi.json");
            await File.WriteAllTextAsync(fresh, made);
            var line = now.Zip(kept).TakeWhile(pair => pair.First == pair.Second).Count();
            Assert.Fail($"{Name}:{line + 1} is not what routes, types and {ReferencePage.Name} say now: '{now.ElementAtOrDefault(line)?.Trim()}'.\nLook at the new one and take it: cp {fresh} {file}");
        }
    }

    [Fact]
    public async Task The_document_keeps_the_rules_of_OpenApi()
    {
        var read = OpenApiDocument.Parse(await http.GetStringAsync("/openapi.json"), OpenApiConstants.Json);
        Assert.Empty(read.Diagnostic!.Errors.Concat(read.Diagnostic.Warnings).Select(error => $"{error}"));
        var document = read.Document!;
        Assert.Empty(document.Validate(ValidationRuleSet.GetDefaultRuleSet()).Select(error => $"{error}"));
        Assert.Equal(OpenApiSpecVersion.OpenApi3_1, read.Diagnostic.SpecificationVersion);
        var operations = document.Paths.SelectMany(path => path.Value.Operations!.Values).ToList();
        Assert.Equal((await ServedRoute.AllAsync()).Count(route => route.IsDescribed) + GatewayDocument.Paths.Length,
            operations.Select(operation => operation.OperationId).Distinct().Count());
        Assert.All(operations, operation => Assert.False(string.IsNullOrEmpty(operation.Summary)));
    }

    [Fact]
    public async Task Routes_that_only_the_program_calls_are_marked_as_internal()
    {
        var paths = JsonNode.Parse(await http.GetStringAsync("/openapi.json"))!["paths"]!;
        Assert.All(["/v1/live-steps", "/v1/peer-steps", "/v1/handover/notice", "/v1/devices/view", "/v1/departures"],
            path => Assert.True((bool?)paths[path]!["post"]!["x-internal"]));
        Assert.Null(paths["/v1/disks"]!["post"]!["x-internal"]);
    }

    [Theory]
    [InlineData("PUT", "application/json", HttpStatusCode.MethodNotAllowed, "GET, POST")]
    [InlineData("POST", "text/plain", HttpStatusCode.UnsupportedMediaType, "Content-Type: application/json")]
    public async Task A_wrong_method_or_content_type_gets_an_error_body(string method, string type, HttpStatusCode status, string advice)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), "/v1/disks");
        request.Content = new StringContent("""{"name":"a","sizeBytes":4096}""", Encoding.UTF8, type);
        using var response = await http.SendAsync(request);
        Assert.Equal(status, response.StatusCode);
        var refusal = await OvirtSpm.Api.Client.NodeCalls.RefusalOfAsync(response);
        Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(status == HttpStatusCode.MethodNotAllowed, refusal.IsUnknownRoute);
    }

    /// Whoever made a client of the document must be able to read every answer.
    [Fact]
    public async Task Each_route_takes_what_the_document_shows_and_answers_as_it_says()
    {
        var document = JsonNode.Parse(await http.GetStringAsync("/openapi.json"))!;
        var schemas = new DocumentSchemas(document);
        var wrong = new List<string>();
        // What ends a transfer comes last.
        foreach (var operation in ApiOperation.All(document).ExceptBy(GatewayDocument.Paths.Select(path => $"GET {path}"), it => $"{it}")
            .OrderBy(operation => operation.Name is "postTransferFinish").ThenBy(operation => operation.Method == "DELETE"))
        {
            if (operation.Body is { } body)
            {
                wrong.AddRange(schemas.Errors(body.Schema, body.Example).Select(error => $"{operation}: example of the body: {error}"));
            }
            using var response = await CallAsync(operation);
            var said = await response.Content.ReadAsStringAsync();
            var told = operation.Replies[$"{(int)response.StatusCode}"] ?? operation.Replies["default"]!;
            if (response.IsSuccessStatusCode == refused.Contains(operation.Name))
            {
                wrong.Add($"{operation}: {(int)response.StatusCode} {said}");
            }
            else if (response.Content.Headers.ContentType?.MediaType is not { } type || told["content"]?[type]?["schema"] is not { } schema)
            {
                wrong.Add($"{operation}: {(int)response.StatusCode} with {response.Content.Headers.ContentType} is not in the document");
            }
            else if (type == "application/json")
            {
                wrong.AddRange(schemas.Errors(schema, JsonNode.Parse(said)).Select(error => $"{operation}: {error} in {said}"));
            }
        }
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// Programs write fields in an order of their own, often that of the alphabet.
    [Fact]
    public async Task The_field_that_says_how_a_volume_changes_may_stand_anywhere()
    {
        using var response = await http.PostAsync("/v1/volumes/x/changes", new StringContent("""{"alias":"b","change":"describe"}""", Encoding.UTF8, "application/json"));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        using var without = await http.PostAsync("/v1/volumes/x/changes", new StringContent("""{"alias":"b"}""", Encoding.UTF8, "application/json"));
        Assert.Contains("'change'", await without.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    async Task<HttpResponseMessage> CallAsync(ApiOperation operation)
    {
        var transfer = operation.Method is "PUT" or "PATCH" ? "in" : "out";
        using var request = new HttpRequestMessage(new HttpMethod(operation.Method), operation.Url(parameter => parameter == "transfer" ? transfer : null));
        if (operation.Path.Contains("{task}", StringComparison.Ordinal) || operation.Name == "deleteTransfer")
        {
            var asked = (CreateVolumeRequest)ApiExamples.All[0];
            tasks.Begin(asked with { Request = operation.Name == "deleteTransfer" ? transfer : $"{ApiExamples.Of("task", operation.Path).Example}" });
            tasks.Work.TrySetResult(ScriptedNode.Volume);
        }
        if (operation.Path.StartsWith("/v1/disks", StringComparison.Ordinal) || operation.Name.Contains("Drains", StringComparison.Ordinal))
        {
            request.Headers.Add("Prefer", "respond-async");
        }
        if (operation.Body is { } body)
        {
            request.Content = new StringContent(body.Example.ToJsonString(), Encoding.UTF8, "application/json");
        }
        else if (operation.Method == "PUT")
        {
            request.Content = new ByteArrayContent(new byte[4096]);
            request.Content.Headers.ContentRange = new ContentRangeHeaderValue(0, 4095);
        }
        return await http.SendAsync(request);
    }
}
