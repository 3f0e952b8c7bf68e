using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>Calls every route of <c>/openapi.json</c> on a node with real tasks, so a new route is covered by itself.</summary>
public sealed class EveryRouteTests : IAsyncLifetime
{
    /// <summary>Its example only reads.</summary>
    const string StepsRoute = "PUT /v1/definition-steps";

    /// <summary>Their examples need an admin, although an operator may send other requests there.</summary>
    static readonly string[] adminExamples =
        ["POST /v1/access", "DELETE /v1/access/{name}", "POST /v1/arrivals", "POST /v1/replicas", "POST /v1/hosts/{host}/fence"];

    /// <summary>Their object is the domain or the node as a whole, or their audit line has the fields of a notice.</summary>
    static readonly string[] withoutObject =
    [
        "POST /v1/space", "POST /v1/guard", "POST /v1/devices/resize", "POST /v1/devices/view", "POST /v1/garbage/collect",
        "POST /v1/domain/trim", "POST /v1/leases/index", "POST /v1/rekey", "POST /v1/authority/renew", "POST /v1/libvirt/paths",
        "POST /v1/events", "POST /v1/handover/notice", "POST /v1/withdrawal",
    ];

    readonly UserAndNode callers = new();
    readonly Channel<AuditLine> audit = Channel.CreateUnbounded<AuditLine>();
    readonly HttpClient http = UserAndNode.ClientOfUser();
    readonly List<string> wrong = [];
    ServedPool pool = null!;
    JsonNode document = null!;
    List<(ApiOperation Operation, Role Least)> routes = [];

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var options = new ApiServerOptions(
            callers, audit: line => audit.Writer.TryWrite(JsonSerializer.Deserialize<AuditLine>(line, WireJson.Options)!));
        pool = await ServedPool.StartAsync((await MovePools.StartAsync()).Source, options: options);
        document = JsonNode.Parse(await http.GetStringAsync($"{pool.Url}/openapi.json", Stop))!;
        var served = (await ServedRoute.AllAsync()).ToDictionary(route => $"{route}", route => route.Least!.Value);
        routes = [.. ApiOperation.All(document).ExceptBy(GatewayDocument.Paths.Select(path => $"GET {path}"), it => $"{it}")
            .Select(operation => (operation, served[ServedRoute.Unnamed($"{operation}")]))];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var task in pool.Tasks.List())
        {
            pool.Tasks.Cancel(task.Task);
        }
        http.Dispose();
        await pool.DisposeAsync();
    }

    [Fact]
    public async Task Each_route_admits_its_role_and_those_above_it()
    {
        foreach (var (operation, least) in routes)
        {
            foreach (var role in Enum.GetValues<Role>().Where(role => least != Role.Metrics || role != Role.None))
            {
                var isAdmitted = $"{operation}" == "GET /v1/authority/key" ? role == Role.Member
                    : role >= (adminExamples.Contains($"{operation}") ? Role.Admin : least);
                var (status, text, _) = await CallAsync(operation, role, id: pool.Ids.Next());
                var isDenied = status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden;
                Expect(isAdmitted != isDenied, operation, $"{role}: {text}");
            }
        }
        await CheckListsAsync();
    }

    [Fact]
    public async Task A_mover_reaches_no_task_of_another_caller()
    {
        var (upload, departure) = (pool.Ids.Next(), pool.Ids.Next());
        await pool.Transfers.BeginUploadAsync(new(1 << 20, new($"{Guid.NewGuid()}", null, 0, "cow", "up", Request: upload)));
        await pool.Transfers.BeginDepartureAsync(new("disk", TestDomain.Uuid, departure));
        foreach (var (operation, _) in routes.Where(route => route.Least == Role.Mover))
        {
            foreach (var id in new[] { upload, departure })
            {
                var body = operation.Path == "/v1/departures"
                    ? JsonSerializer.Serialize(new DepartureRequest("disk", TestDomain.Uuid, id)) : operation.Body?.Example.ToJsonString();
                var (status, text, _) = await CallAsync(operation, Role.Mover, body, id);
                Expect(status == HttpStatusCode.Forbidden, operation, text);
            }
        }
        Assert.All(pool.Tasks.List(), task => Assert.Equal("running", task.State));
        await CheckListsAsync();
    }

    [Fact]
    public async Task A_missing_misspelled_or_unknown_field_is_refused()
    {
        foreach (var (operation, _) in routes.Where(route => route.Operation.Body is not null))
        {
            var (schema, example) = operation.Body!.Value;
            foreach (var (path, name) in RequiredOf(schema, example))
            {
                foreach (var change in new Action<JsonObject>[] { fields => fields.Remove(name), fields => fields[name] = null })
                {
                    var body = example.DeepClone();
                    change(path.Aggregate(body, (node, step) => node[step]!).AsObject());
                    var (status, text, _) = await CallAsync(operation, Role.Admin, body.ToJsonString());
                    Expect(status == HttpStatusCode.BadRequest, operation, $"without {name}: {text}");
                }
            }
            foreach (var name in example.AsObject().Select(field => field.Key).Except(["action", "change", "op", "work", "step"]))
            {
                var (status, text, _) = await CallAsync(operation, Role.Admin, With(example, name + name[^1]));
                Expect(status == HttpStatusCode.BadRequest && text.Contains("Did you mean", StringComparison.Ordinal), operation, text);
            }
        }
        foreach (var (operation, _) in routes.Where(route => route.Operation.Body is not null))
        {
            var (status, text, _) = await CallAsync(operation, Role.Admin, With(operation.Body!.Value.Example, "dryRun"));
            Expect(status == HttpStatusCode.BadRequest && text.Contains("dryRun", StringComparison.Ordinal), operation, text);
        }
        Assert.Empty(pool.Tasks.List());
        await CheckListsAsync();
    }

    [Theory]
    [InlineData("dryRun")]
    [InlineData("wipe")]
    [InlineData("discard")]
    [InlineData("force")]
    [InlineData("request")]
    public async Task Each_route_refuses_a_parameter_that_it_does_not_have(string name)
    {
        foreach (var (operation, _) in routes.Where(route => route.Operation.Path.StartsWith("/v1/", StringComparison.Ordinal)))
        {
            var own = document["paths"]![operation.Path]![operation.Method.ToLowerInvariant()]!["parameters"] as JsonArray ?? [];
            if (own.All(parameter => $"{parameter!["name"]}" != name))
            {
                var (status, text, _) = await CallAsync(operation, Role.Admin, id: pool.Ids.Next(), query: $"{name}=true");
                var isNamed = operation.Method == "HEAD" || text.Contains("is unknown", StringComparison.Ordinal);
                Expect(status == HttpStatusCode.BadRequest && isNamed, operation, text);
            }
        }
        Assert.Empty(pool.Tasks.List());
        await CheckListsAsync();
    }

    [Fact]
    public async Task A_deletion_ignores_remarks()
    {
        foreach (var (operation, _) in routes.Where(route => route.Operation.Method == "DELETE"))
        {
            var (_, text, ignored) = await CallAsync(operation, Role.Admin, """{"reason":"ticket 17","requestId":"a"}""", query: "_=17");
            Expect(ignored == "reason, requestId, _", operation, text);
        }
        await CheckListsAsync();
    }

    [Theory]
    [InlineData("POST /v1/disks", """{"name":"a","sizeBytes":1048576,"format":null,"template":null,"request":null}""")]
    [InlineData("POST /v1/disks", """{"name":"a","sizeBytes":1048576,"requester":"me","requestId":"abc"}""")]
    [InlineData("POST /v1/uploads",
        """{"sizeBytes":1048576,"volume":{"volume":"a0150000-0000-4000-8000-000000000000","format":"cow","unique":null}}""")]
    public async Task Null_selects_the_default_and_a_longer_word_is_no_misspelling(string route, string body)
    {
        var (_, text, _) = await CallAsync(routes.Single(one => $"{one.Operation}" == route).Operation, Role.Admin, body);

        Assert.StartsWith("20", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_known_field_with_the_suffix_Id_is_a_misspelling()
    {
        var create = routes.Single(one => $"{one.Operation}" == "POST /v1/disks").Operation;

        var (_, text, _) = await CallAsync(create, Role.Admin, """{"name":"a","sizeBytes":1048576,"templateId":"base"}""");

        Assert.Matches("^400.*Did you mean", text);
    }

    [Fact]
    public async Task Each_route_has_the_body_limit_that_the_manual_states()
    {
        var manual = await File.ReadAllTextAsync(Clone.At("docs/reference/limits.md"), Stop);
        foreach (var (operation, _) in routes.Where(route => route.Operation.Method != "HEAD"))
        {
            var (bytes, row) = $"{operation}" switch
            {
                "PUT /v1/transfers/{transfer}/content" => (64L << 40, "| size of a request with disk data | 64 TiB"),
                "PUT /v1/definition-steps" => (96L << 20, "| size of a request with a guest's archive | 96 MiB"),
                "POST /v1/libvirt/hook" => (4L << 20, "| size of the libvirt hook's request, and nesting of a domain's XML | 4 MiB"),
                _ => (64L << 10, "| size of any other request | 64 KiB"),
            };
            Assert.Contains(row, manual, StringComparison.Ordinal);
            var reply = await AnnounceAsync(operation, bytes + 1);
            Expect(reply.StartsWith("HTTP/1.1 413", StringComparison.Ordinal), operation, reply);
        }
        await CheckListsAsync();
    }

    [Fact]
    public async Task Each_change_has_an_audit_line_that_names_its_caller_and_its_object()
    {
        var changes = routes.Select(route => route.Operation).Where(operation => operation.Method is not ("GET" or "HEAD")
            && !operation.Path.EndsWith("/content", StringComparison.Ordinal) && operation.Path != "/v1/fit");
        foreach (var operation in changes)
        {
            var url = operation.Url(_ => null).Split('?')[0];
            // The examples of these routes only read, and so have no audit line.
            var body = $"{operation}" switch
            {
                StepsRoute => Step("define"),
                "POST /v1/definitions/{guest}/steps" => """{"action":"dropSnapshot","name":"monday"}""",
                _ => null,
            };
            await CallAsync(operation, Role.Admin, body);
            var line = await audit.Reader.ReadAllAsync(Stop)
                .FirstAsync(line => line.Verb == $"{operation.Method} {url}", Stop).AsTask().WaitAsync(Hang.Limit, Stop);
            var inPath = url.Split('/').Except(operation.Path.Split('/')).ToList();
            bool IsNamed(string value) => line.What?.Contains(value, StringComparison.Ordinal) == true;
            var hasObject = inPath.Count > 0 ? inPath.TrueForAll(IsNamed) : TextsOf(operation.Body?.Example).Any(IsNamed);
            Expect(line is { Who: "'Ann'", What.Length: > 0 }, operation, $"{line}");
            Expect(hasObject || withoutObject.Contains($"{operation}"), operation, $"{line}");
        }
        await CheckListsAsync();
    }

    [Fact]
    public async Task A_step_that_only_reads_the_guests_has_no_audit_line()
    {
        var steps = routes.Single(route => $"{route.Operation}" == StepsRoute).Operation;
        foreach (var action in new[] { "sources", "users", "unregister" })
        {
            await CallAsync(steps, Role.Admin, Step(action));
        }

        var first = await audit.Reader.ReadAsync(Stop).AsTask().WaitAsync(Hang.Limit, Stop);
        Assert.Contains("unregister", first.What, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_token_cannot_extend_a_volume_as_a_host()
    {
        var extend = routes.Single(route => route.Operation.Path.EndsWith("/extend", StringComparison.Ordinal)).Operation;
        Assert.Equal(HttpStatusCode.Forbidden, (await CallAsync(extend, Role.Operator, """{"sizeBytes":1,"hostId":1}""")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await CallAsync(extend, Role.Admin, """{"sizeBytes":1,"hostId":1}""")).Status);
        Assert.Equal(HttpStatusCode.OK, (await CallAsync(extend, Role.Member, """{"sizeBytes":1,"hostId":1}""")).Status);
    }

    [Theory]
    [InlineData("PUT /v1/definition-steps", """{"action":99,"guest":"web"}""")]
    [InlineData("POST /v1/backups", """{"disks":[null],"succeeded":true}""")]
    [InlineData("POST /v1/disks", """{"name":"\ud800"}""")]
    [InlineData("POST /v1/disks", """{"name":"web","size_bytes":1}""")]
    [InlineData("POST /v1/disks", "[")]
    [InlineData("DELETE /v1/disks/{disk}", """{"dryRun":true}""")]
    [InlineData("DELETE /v1/disks/{disk}", """{"wipe":true}""")]
    [InlineData("DELETE /v1/disks/{disk}", "wipe=true")]
    [InlineData("POST /v1/volumes/{volume}/changes", """{"change":"reduce","volume":"another"}""")]
    [InlineData("DELETE /v1/disks/{disk}", """{"withSnapshots":false}""")]
    public async Task A_body_that_only_resembles_a_request_is_refused(string route, string body) => Assert.Equal(
        HttpStatusCode.BadRequest, (await CallAsync(routes.Single(one => $"{one.Operation}" == route).Operation, Role.Admin, body)).Status);

    static string With(JsonNode example, string field)
    {
        var body = example.DeepClone();
        body[field] = 1;
        return body.ToJsonString();
    }

    static string Step(string action) => $$"""{"action":"{{action}}","guest":"web"}""";

    static IEnumerable<string> TextsOf(JsonNode? node) => node switch
    {
        JsonObject fields => fields.SelectMany(field => TextsOf(field.Value)),
        JsonArray items => items.SelectMany(TextsOf),
        _ => node?.GetValueKind() == JsonValueKind.String && $"{node}".Length > 0 ? [$"{node}"] : [],
    };

    /// <summary>The required fields of an example and of the objects in it, each with the path to its object.</summary>
    IEnumerable<(string[] Path, string Name)> RequiredOf(JsonNode schema, JsonNode example)
    {
        JsonNode Named(JsonNode? reference) => document["components"]!["schemas"]![$"{reference}".Split('/')[^1]]!;
        var own = Named(schema["$ref"]);
        if (own["discriminator"] is { } kinds)
        {
            own = Named(kinds["mapping"]![$"{example[$"{kinds["propertyName"]}"]}"]);
        }
        foreach (var name in (own["required"] as JsonArray ?? []).Select(name => $"{name}"))
        {
            yield return ([], name);
            if (example[name] is JsonObject inner && own["properties"]?[name] is { } field && field["$ref"] is not null)
            {
                foreach (var (path, innerName) in RequiredOf(field, inner))
                {
                    yield return ([name, .. path], innerName);
                }
            }
        }
    }

    void Expect(bool isRight, ApiOperation operation, string what)
    {
        if (!isRight)
        {
            wrong.Add($"{operation}: {what}");
        }
    }

    /// <summary>Ends a test: every list still answers, and nothing was wrong.</summary>
    async Task CheckListsAsync()
    {
        var lists = routes.Select(route => route.Operation).Where(operation => operation.Method == "GET"
            && !operation.Path.Contains('{', StringComparison.Ordinal) && operation.Path != "/v1/authority/key");
        foreach (var operation in lists)
        {
            var (status, text, _) = await CallAsync(operation, Role.Admin);
            Expect(status == HttpStatusCode.OK, operation, text);
        }
        Assert.All(pool.Tasks.List(), task => Assert.NotNull(task.Volume));
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// <param name="body">Null for the document's example.</param>
    /// <param name="id">The id of the task or transfer; null for the document's example.</param>
    async Task<(HttpStatusCode Status, string Text, string? Ignored)> CallAsync(
        ApiOperation operation, Role role, string? body = null, string? id = null, string? query = null)
    {
        callers.User = new Caller(role, "'Ann'", HasToken: role != Role.Member);
        var url = operation.Url(parameter => parameter switch { "task" or "transfer" => id, "wait" => "0", _ => null });
        url += query is null ? "" : $"{(url.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{query}";
        // The node identifies a caller once per connection.
        using var request = new HttpRequestMessage(new HttpMethod(operation.Method), pool.Url + url);
        request.Headers.ConnectionClose = true;
        if (operation.Path.StartsWith("/v1/disks", StringComparison.Ordinal) || operation.Name.Contains("Drains", StringComparison.Ordinal))
        {
            request.Headers.Add("Prefer", "respond-async");
        }
        if ((body ?? operation.Body?.Example.ToJsonString()) is { } json)
        {
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        }
        using var response = await http.SendAsync(request, Stop);
        var text = $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Stop)}";
        Expect(response.StatusCode != HttpStatusCode.InternalServerError, operation, text);
        var ignored = response.Headers.TryGetValues(RequestCheck.IgnoredHeader, out var names) ? names.Single() : null;
        return (response.StatusCode, text, ignored);
    }

    /// <summary>Declares a body without sending it.</summary>
    /// <returns>The reply's status line.</returns>
    async Task<string> AnnounceAsync(ApiOperation operation, long bytes)
    {
        var node = new Uri(pool.Url);
        using var client = new System.Net.Sockets.TcpClient();
        await client.ConnectAsync(node.Host, node.Port, Stop);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{operation.Method} {operation.Url(_ => null)} HTTP/1.1\r\n"
            + $"Host: {node.Authority}\r\nContent-Type: application/json\r\nContent-Length: {bytes}\r\n\r\n"), Stop);
        using var reader = new StreamReader(client.GetStream());
        return await reader.ReadLineAsync(Stop).AsTask().WaitAsync(Hang.Limit, Stop) ?? "no reply";
    }
}
