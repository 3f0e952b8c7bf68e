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
    /// <summary>The reply header that names the fields and parameters that the route does not know.</summary>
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
            if (Access.CallerOf(context)?.Role != Role.Member)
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
            fields.NoteUnknown("parameter", name, known);
        }
        bool MayRestrict(string name) => !DeletionExtras.IsHarmless(name, context.Request, route.RoutePattern.RawText, known);
        if (HttpMethods.IsDelete(context.Request.Method) && fields.Unknown.Find(MayRestrict) is { } unknown)
        {
            throw Refusal.Invalid($"this deletion has no parameter '{unknown}'. Nothing was deleted.");
        }
        if (fields.Unknown.Count > 0)
        {
            context.Response.Headers[IgnoredHeader] = string.Join(
                ", ", fields.Unknown.Distinct().Take(MaxNamed).Select(name => Uri.EscapeDataString(string.Concat(name.Take(LongestName)))));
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
