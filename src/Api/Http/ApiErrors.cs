using System.Diagnostics;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OvirtSpm.Api.Http;

/// <summary>Middleware that logs each request under its id, and turns exceptions into a status and an <see cref="ErrorReply"/>.</summary>
static class ApiErrors
{
    public static ConnectionDelegate NoteDefects(ConnectionDelegate next) => connection => next(connection).NoteDefects("a connection");

    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        var (request, response, started) = (context.Request, context.Response, Stopwatch.GetTimestamp());
        using var scope = new LogScope("request", context.TraceIdentifier);
        // Log only the method and path: headers, queries and bodies may contain secrets.
        DiagnosticLog.Api.Debug($"{request.Method} {request.Path}");
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            // Set it before anything can refuse: even a refused upload must be read to its end, or the sender never sees the error.
            limit.MaxRequestBodySize = BodyLimit.Of(request);
        }
        try
        {
            await next(context);
            await ExplainRoutingAsync(context);
        }
        catch (Exception failed)
        {
            var refusal = RefusalOf(context, failed);
            if (response.HasStarted)
            {
                // The server then closes the connection, so that a partial body cannot pass for a complete one.
                throw;
            }
            await ReplyAsync(context, refusal, failed is BadHttpRequestException bad ? bad.StatusCode : Status(refusal));
        }
        DiagnosticLog.Api.Debug($"status {response.StatusCode} after {Stopwatch.GetElapsedTime(started).TotalMilliseconds:0.0} ms");
    }

    /// <summary>The framework sets these statuses without a body. A response that was relayed from another node has a length.</summary>
    static Task ExplainRoutingAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var problem = response.StatusCode switch
        {
            _ when response.HasStarted || response.ContentLength is not null => null,
            StatusCodes.Status405MethodNotAllowed => $"{request.Path} does not accept {request.Method}. Use {response.Headers.Allow}.",
            StatusCodes.Status415UnsupportedMediaType => "the body must be JSON. Send it with the header 'Content-Type: application/json'.",
            _ => null,
        };
        return problem is null ? Task.CompletedTask : ReplyAsync(context, Refusal.Invalid(problem), response.StatusCode);
    }

    static Refusal RefusalOf(HttpContext context, Exception failed) => failed switch
    {
        BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } => BodyLimit.Exceeded(context.Request),
        BadHttpRequestException bad => Refusal.Invalid($"the request cannot be read: {Why(context.Request, bad)}"),
        // The serializer has no exception type of its own for a polymorphic body without its discriminator.
        NotSupportedException when failed.Message.Contains("type discriminator", StringComparison.Ordinal) => Refusal.Invalid(
            "the request cannot be read: it does not specify an operation. Set the field 'change' for a volume, 'op' for an upload, "
            + "'work' for a guest."),
        _ => Defects.RefusalOf(
            failed, DiagnosticLog.Api, $"request {context.TraceIdentifier} ({context.Request.Method} {context.Request.Path})"),
    };

    static Task ReplyAsync(HttpContext context, Refusal refusal, int status)
    {
        DiagnosticLog.Api.Debug($"{refusal.Code}: {refusal.Message}");
        (context.Response.StatusCode, context.Response.ContentLength) = (status, null);
        if (refusal.Code == RefusalCode.Denied)
        {
            Audit.Refuse(context, refusal.Message);
        }
        return context.Response.WriteAsJsonAsync(
            new ErrorReply(refusal.Message, refusal.Code.ToString(), refusal.Reason, refusal.Host), WireJson.Options);
    }

    /// <remarks>For a missing body, the framework's own message addresses the server's developer.</remarks>
    static string Why(HttpRequest request, BadHttpRequestException bad)
    {
        var hasBody = request.ContentLength > 0 || request.Headers.ContainsKey("Transfer-Encoding");
        if (bad.Message.StartsWith("Failed to bind parameter", StringComparison.Ordinal))
        {
            return $"a parameter has a value of the wrong type; a flag is 'true' or 'false'. {bad.Message}";
        }
        return bad.InnerException?.Message
            ?? (hasBody || HttpMethods.IsGet(request.Method) ? bad.Message : "it has no body, and JSON is expected.");
    }

    static int Status(Refusal refusal) => refusal.Code switch
    {
        _ when refusal.Reason == Defects.Reason => StatusCodes.Status500InternalServerError,
        RefusalCode.Invalid => StatusCodes.Status400BadRequest,
        RefusalCode.OutOfRange => StatusCodes.Status416RangeNotSatisfiable,
        RefusalCode.NotFound => StatusCodes.Status404NotFound,
        RefusalCode.Conflict => StatusCodes.Status409Conflict,
        RefusalCode.NotLeader => StatusCodes.Status421MisdirectedRequest,
        RefusalCode.NoSpace => StatusCodes.Status507InsufficientStorage,
        RefusalCode.OutcomeUnknown => StatusCodes.Status504GatewayTimeout,
        RefusalCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        RefusalCode.Denied => StatusCodes.Status403Forbidden,
        RefusalCode.Unsupported => StatusCodes.Status501NotImplemented,
        _ => StatusCodes.Status500InternalServerError,
    };
}
