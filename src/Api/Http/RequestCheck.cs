using System.Reflection;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.Api.Http;

/// <summary>Middleware that validates and describes an admitted request before its handler can store anything.</summary>
/// <param name="options">The options with which the handlers read their bodies.</param>
sealed class RequestCheck(JsonSerializerOptions options)
{
    /// <summary>The reply header that names the remarks of a request, such as <c>reason</c>, which have no effect.</summary>
    public const string IgnoredHeader = "Spm-Ignored";

    const int MaxNamed = 16, LongestName = 64;

    public async Task RunAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint() is RouteEndpoint route)
        {
            var description = route.Metadata.GetMetadata<ChangeDescription>();
            // An unreadable request is audited too, with what its path tells.
            Audit.Describe(context, description?.Of(context.Request, default));
            using var body = await ReadAsync(context.Request, route.Metadata.GetMetadata<IAcceptsMetadata>() is not null);
            // The pool's hosts are not second-guessed: their releases may differ, and guests wait for their requests.
            // Outside /v1, browsers and scrapers add parameters of their own.
            if (Access.CallerOf(context)?.Role != Role.Member && context.Request.Path.StartsWithSegments("/v1"))
            {
                Check(context, route, description, body?.RootElement ?? default);
            }
        }
        await next(context);
    }

    void Check(HttpContext context, RouteEndpoint route, ChangeDescription? description, JsonElement body)
    {
        var fields = new RequestFields(options);
        try
        {
            Audit.Describe(context, description?.Of(context.Request, body));
            fields.Check(body, route.Metadata.GetMetadata<IAcceptsMetadata>()?.RequestType ?? typeof(NoFields));
            RefuseUnreadBody(context.Request, body);
            if (fields.HasNullOption)
            {
                context.Request.Body = NullFields.Remove(body);
                context.Request.ContentLength = context.Request.Body.Length;
            }
        }
        catch (InvalidOperationException)
        {
            throw Refusal.Invalid("the request cannot be read: it contains text that is not valid Unicode.");
        }
        var known = ParametersOf(route);
        foreach (var name in context.Request.Query.Keys.Except(known, StringComparer.OrdinalIgnoreCase))
        {
            if (!IsImplied(context.Request, route, name))
            {
                fields.NoteUnknown("parameter", name, known);
            }
        }
        if (fields.Remarks.Count > 0)
        {
            context.Response.Headers[IgnoredHeader] = string.Join(
                ", ", fields.Remarks.Distinct().Take(MaxNamed).Select(name => Uri.EscapeDataString(string.Concat(name.Take(LongestName)))));
        }
    }

    /// <summary>A disk is always deleted with its snapshots.</summary>
    static bool IsImplied(HttpRequest request, RouteEndpoint route, string parameter) =>
        route.RoutePattern.RawText == "/v1/disks/{disk}" && parameter == "withSnapshots" && request.Query[parameter] == "true";

    /// <summary>No handler reads a form, and the path takes precedence over a field of the same name.</summary>
    static void RefuseUnreadBody(HttpRequest request, JsonElement body)
    {
        if (body.ValueKind != JsonValueKind.Object)
        {
            if (body.ValueKind != JsonValueKind.Null && !BodyLimit.IsDiskData(request) && request.Body.Length > 0)
            {
                throw Refusal.Invalid("the request cannot be read: its body is not a JSON object. Parameters belong in the query.");
            }
            return;
        }
        foreach (var field in body.EnumerateObject().Where(field => field.Value.ValueKind == JsonValueKind.String))
        {
            if (request.RouteValues[field.Name] is string inPath && field.Value.GetString() is { Length: > 0 } sent && sent != inPath)
            {
                throw Refusal.Invalid($"the field '{field.Name}' differs from the path. Omit it. Nothing was changed.");
            }
        }
    }

    /// <summary>The handler's parameters that come from the query.</summary>
    static List<string> ParametersOf(RouteEndpoint route) =>
    [
        .. (route.Metadata.GetMetadata<MethodInfo>()?.GetParameters() ?? [])
            .Where(one => one.ParameterType.IsValueType || one.ParameterType == typeof(string))
            .Select(one => one.Name!).Where(name => route.RoutePattern.GetParameter(name) is null),
    ];

    /// <summary>Buffers the body, so that the request can still be forwarded after it has been parsed.</summary>
    /// <returns>Null for disk data, for an empty body, and for one that the route does not read and that is not JSON.</returns>
    static async Task<JsonDocument?> ReadAsync(HttpRequest request, bool hasJsonBody)
    {
        if (request.ContentLength > BodyLimit.Of(request))
        {
            throw new BadHttpRequestException("too large", StatusCodes.Status413PayloadTooLarge);
        }
        if (BodyLimit.IsDiskData(request))
        {
            return null;
        }
        var kept = new MemoryStream();
        await request.Body.CopyToAsync(kept, request.HttpContext.RequestAborted);
        (request.Body, kept.Position) = (kept, 0);
        if (kept.Length == 0)
        {
            return null;
        }
        try
        {
            return JsonDocument.Parse(kept);
        }
        catch (JsonException wrong) when (hasJsonBody)
        {
            // The handler might decode it with another character set, and so act on text that was not checked.
            throw Refusal.Invalid($"the request cannot be read: {wrong.Message}");
        }
        catch (JsonException)
        {
            return null;
        }
        finally
        {
            kept.Position = 0;
        }
    }

    sealed record NoFields;
}
