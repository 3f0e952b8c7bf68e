using System.Net.Sockets;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.OpenApi;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using ProducesDefaultResponseTypeAttribute = Microsoft.AspNetCore.Mvc.ProducesDefaultResponseTypeAttribute;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>
/// Makes the OpenAPI document: routes, parameters, bodies and roles as the built application has them, replies and texts as
/// <c>docs/reference/api.md</c> and <c>src/Api/README.md</c> have them.
/// </summary>
static partial class ApiDocumentMaker
{
    const string Json = "application/json", Bytes = "application/octet-stream", Token = "token";

    static readonly Dictionary<string, ReferencePage.Row> rows = ReferencePage.Rows("route").SelectMany(row => row.Code("route").Select(route => (route, row))).ToDictionary(pair => pair.route, pair => pair.row);

    public static async Task<string> MakeAsync()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await using var app = ApiServer.Build(socket, new ScriptedNode());
        var services = new ServiceCollection();
        services.AddLogging().AddRouting().AddSingleton<IHostEnvironment>(app.Environment);
        services.AddSingleton<EndpointDataSource>(new DefaultEndpointDataSource(((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).Cast<RouteEndpoint>()
            .Where(endpoint => endpoint.Metadata.GetMetadata<IExcludeFromDescriptionMetadata>() is null).Select(WithReplies)));
        services.Configure<JsonOptions>(json =>
        {
            json.SerializerOptions.DefaultIgnoreCondition = WireJson.Options.DefaultIgnoreCondition;
            // A number that comes as text is read, too; clients are told of numbers only.
            json.SerializerOptions.NumberHandling = JsonNumberHandling.Strict;
            WireJson.Options.Converters.ToList().ForEach(json.SerializerOptions.Converters.Add);
        });
        services.AddOpenApi("v1", options =>
        {
            options.CreateSchemaReferenceId = type => type.Type.BaseType == typeof(VolumeChange)
                ? VolumeChange.ReleasedName(type.Type) : OpenApiOptions.CreateDefaultSchemaReferenceId(type);
            options.AddOperationTransformer(DescribeAsync).AddSchemaTransformer(GiveExampleAsync).AddDocumentTransformer(IntroduceAsync);
        });
        await using var provider = services.BuildServiceProvider();
        var made = await provider.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1").GetOpenApiDocumentAsync();
        var document = JsonNode.Parse(await made.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1))!;
        ApiSchemas.Correct(document);
        ApiStates.AddTo(document);
        GatewayDocument.AddTo(document);
        return document.ToJsonString(new JsonSerializerOptions(WireJson.Options) { WriteIndented = true }) + "\n";
    }

    /// <summary>A route says what it takes, not what it answers: that is told here, as the page has it.</summary>
    static RouteEndpoint WithReplies(RouteEndpoint endpoint)
    {
        var method = endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()!.HttpMethods[0];
        var replies = Replies($"{method} {endpoint.RoutePattern.RawText}", endpoint.Metadata.GetMetadata<MethodInfo>()!);
        return new RouteEndpoint(
            endpoint.RequestDelegate!, endpoint.RoutePattern, endpoint.Order, new([.. endpoint.Metadata.Where(one => one is not IProducesResponseTypeMetadata), .. replies, new ProducesDefaultResponseTypeAttribute(typeof(ErrorReply))]),
            endpoint.DisplayName);
    }

    static IEnumerable<object> Replies(string route, MethodInfo handler)
    {
        var reply = RowOf(route)["reply"];
        var (type, content) = reply switch
        {
            "text" => (typeof(string), "text/plain"),
            "the bytes" => (typeof(Stream), Bytes),
            "JSON" => (typeof(JsonObject), Json),
            _ when TypeName().Match(reply) is { Success: true } name && typeof(Refusal).Assembly.GetType($"OvirtSpm.Contracts.{name.Groups[1].Value}") is { } known =>
                (reply.StartsWith("list of", StringComparison.Ordinal) ? typeof(IReadOnlyList<>).MakeGenericType(known) : known, Json),
            _ => throw new InvalidOperationException($"{ReferencePage.Name}: the reply of '{route}' is '{reply}', which is no type of src/Contracts, 'list of' one, 'text', 'the bytes' or 'JSON'."),
        };
        var begins = route is "POST /v1/uploads" or "POST /v1/volumes/{volume}/downloads" or "POST /v1/departures";
        if (!begins || type == typeof(DepartureReply))
        {
            yield return new ProducesResponseTypeMetadata(StatusCodes.Status200OK, type, [content]);
        }
        if (begins)
        {
            yield return new ProducesResponseTypeMetadata(StatusCodes.Status201Created, type, [content]);
        }
        if (IsTask(handler))
        {
            yield return new ProducesResponseTypeMetadata(StatusCodes.Status202Accepted, typeof(TaskReply), [Json]);
        }
        if (type == typeof(Stream))
        {
            yield return new ProducesResponseTypeMetadata(StatusCodes.Status206PartialContent, type, [content]);
        }
        if (route == "GET /healthz")
        {
            yield return new ProducesResponseTypeMetadata(StatusCodes.Status503ServiceUnavailable, type, [content]);
        }
    }

    static bool IsTask(MethodInfo handler) =>
        handler.ReturnType.IsAssignableTo(typeof(ITaskRequest)) || handler.ReturnType.IsAssignableTo(typeof(DiskRequest));

    static Task DescribeAsync(OpenApiOperation operation, OpenApiOperationTransformerContext context, CancellationToken stop)
    {
        var (method, path) = (context.Description.HttpMethod!, $"/{context.Description.RelativePath}");
        var row = RowOf($"{method} {path}");
        var meaning = Plain(row["meaning"]);
        var role = context.Description.ActionDescriptor.EndpointMetadata.OfType<RequiredRole>().SingleOrDefault()?.Least
            ?? throw new InvalidOperationException($"'{method} {path}' declares no role.");
        operation.OperationId = NameOf(method, path);
        var isInternal = Internal().IsMatch(meaning);
        operation.Tags = new HashSet<OpenApiTagReference> { new(isInternal ? "internal" : GroupOf(path), context.Document) };
        if (isInternal)
        {
            operation.AddExtension("x-internal", new JsonNodeExtension(true));
        }
        operation.Summary = Clause().Match(meaning).Value;
        operation.Description = $"{meaning}.\n\nAnswered by: {row["answered by"]}. Least role: {role.ToString().ToLowerInvariant()}.";
        operation.Security = role == Role.None ? [] : [new() { [new OpenApiSecuritySchemeReference(Token, context.Document)] = [role.ToString().ToLowerInvariant()] }];
        foreach (var parameter in (operation.Parameters ?? []).OfType<OpenApiParameter>())
        {
            (parameter.Description, parameter.Example) = ApiExamples.Of(parameter.Name!, path);
        }
        if (IsTask(context.Description.ActionDescriptor.EndpointMetadata.OfType<MethodInfo>().Single()))
        {
            AddHeader(operation, "Prefer", "`respond-async`: return immediately with status 202 and the task's URL.", "respond-async");
        }
        if (row["reply"] == "the bytes")
        {
            AddHeader(operation, "Range", "The byte range to read; by default everything.", "bytes=0-4095");
        }
        if (row["body"] == "the bytes")
        {
            AddHeader(operation, "Content-Range", "The byte range of the disk that the body contains; by default all of it.",
                "bytes 0-4095/*");
            operation.RequestBody = new OpenApiRequestBody
            {
                Required = true,
                Content = new Dictionary<string, OpenApiMediaType> { [Bytes] = new() { Schema = new OpenApiSchema { Type = JsonSchemaType.String, Format = "binary" } } },
            };
        }
        operation.Responses!["default"].Description = "The request failed: the error, its cause, and how to fix it.";
        if (row["answered by"].StartsWith("SPM", StringComparison.Ordinal))
        {
            operation.Responses["307"] = new OpenApiResponse { Description = "Another node is the SPM: send the same request to the address in `Location`." };
        }
        return Task.CompletedTask;
    }

    static void AddHeader(OpenApiOperation operation, string name, string description, string example) => (operation.Parameters ??= []).Add(new OpenApiParameter
    {
        Name = name, In = ParameterLocation.Header, Description = description, Schema = new OpenApiSchema { Type = JsonSchemaType.String }, Example = example,
    });

    static Task GiveExampleAsync(OpenApiSchema schema, OpenApiSchemaTransformerContext context, CancellationToken stop)
    {
        if (ApiExamples.All.FirstOrDefault(example => context.JsonTypeInfo.Type.IsInstanceOfType(example)) is { } example)
        {
            schema.Examples = [JsonSerializer.SerializeToNode(example, context.JsonTypeInfo.Type, WireJson.Options)!];
        }
        return Task.CompletedTask;
    }

    static Task IntroduceAsync(OpenApiDocument document, OpenApiDocumentTransformerContext context, CancellationToken stop)
    {
        document.Info = new() { Title = "ovirt-spm", Version = "v1", Description = Plain(ReferencePage.Above("route")) };
        document.Components!.SecuritySchemes = new Dictionary<string, IOpenApiSecurityScheme>
        {
            [Token] = new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http, Scheme = "bearer", BearerFormat = "spm1.PIN.NUMBER.SECRET",
                Description = "A token from `spm access add`, accepted over https only. Root on the node's own host needs none.",
            },
        };
        document.Tags = null;
        document.Servers = [new OpenApiServer { Url = "/", Description = "The node that serves this document" }];
        return Task.CompletedTask;
    }

    static ReferencePage.Row RowOf(string route) => rows.TryGetValue(route, out var row) ? row : throw new InvalidOperationException(
        $"{ReferencePage.Name} has no route `{route}`. Add it to the table of routes, with the names that the parts of its path have in the source.");

    /// <summary>From method and path alone, so that whoever knows the route knows the name: <c>postVolumeExtend</c>.</summary>
    static string NameOf(string method, string path)
    {
        var parts = path.Replace("/v1", "", StringComparison.Ordinal).Split('/', '.').Where(part => part.Length > 0).ToList();
        // What stands before a name is one of them.
        var words = parts.Select((part, at) => at + 1 < parts.Count && parts[at + 1][0] == '{' && !part.EndsWith("ss", StringComparison.Ordinal) ? part.TrimEnd('s') : part).Where(part => part[0] != '{');
        return method.ToLowerInvariant() + string.Concat(words.SelectMany(word => word.Split('-')).Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
    }

    static string GroupOf(string path) => path.Split('/', '.') is var parts && parts[1] == "v1" ? parts[2] : "node";

    /// <summary>Without links, which lead to other parts of the page.</summary>
    public static string Plain(string text) => Link().Replace(text, "$1");

    [GeneratedRegex(@"^(?:list of )?`(\w+)`$")]
    private static partial Regex TypeName();

    /// <summary>How the page introduces a route that only the program itself calls.</summary>
    [GeneratedRegex("^(For nodes|Between hosts|For the SPM of another pool|For `spm`)")]
    private static partial Regex Internal();

    [GeneratedRegex(@"\[([^\]]+)\]\([^)]*\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^.*?(?=; |\. |$)", RegexOptions.Singleline)]
    private static partial Regex Clause();
}
