using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.Api.Http;

/// <summary>Writes a JSON line for each change that a user requests from this node and, up to a rate limit, for each denial.</summary>
/// <remarks>
/// The node that executes a request logs it. Requests between hosts and individual writes of disk data are not logged as changes.
/// </remarks>
/// <param name="write">Writes one line to the log.</param>
/// <param name="history">
/// The event log. It gets at most one denial per hour, so that an attacker cannot fill it. <see cref="Operators"/> records the changes
/// there.
/// </param>
sealed class Audit(Action<string> write, IPoolHistory? history, TimeProvider clock)
{
    /// <summary>The maximum number of denials logged per second, so that a flood of requests cannot fill the disk.</summary>
    const int MaxDenialsPerSecond = 10;

    /// <summary>
    /// Routes for notices between nodes. They are excluded for a local admin too, because a node behind a proxy connects without a key.
    /// </summary>
    static readonly string[] amongHosts = ["/v1/handover/notice", "/v1/events", "/v1/transfers/{transfer}/delegation"];

    static readonly TimeSpan Second = TimeSpan.FromSeconds(1), EventInterval = TimeSpan.FromHours(1);

    readonly Lock gate = new();
    long? secondBegan, lastEventAt;
    int thisSecond, left, sinceEvent;

    public async Task WatchAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        finally
        {
            Record(context);
        }
    }

    void Record(HttpContext context)
    {
        if (IsRefused(context))
        {
            Refused(context);
        }
        else if (IsChange(context))
        {
            Write(Line(context, "change"));
        }
    }

    /// <summary>Sets the operation and the request id for the request's audit line.</summary>
    /// <param name="what">Null keeps the description that the request has.</param>
    public static void Describe(HttpContext context, string? what, string? request = null) =>
        context.Features.Set(new Subject(what ?? DescriptionOf(context), request));

    public static string? DescriptionOf(HttpContext context) => context.Features.Get<Subject>()?.What;

    /// <summary>Marks the request as denied, with the reason.</summary>
    public static void Refuse(HttpContext context, string why) => context.Features.Set(new Reason(why));

    /// <summary>Suppresses the audit line, for example because another host executes and logs the request.</summary>
    public static void Suppress(HttpContext context) => context.Features.Set(new Elsewhere());

    /// <remarks>An aborted GET is not a denial if its caller is unknown: the user of a closed connection cannot be looked up.</remarks>
    static bool IsRefused(HttpContext context) => !IsSuppressed(context) && !IsAbandonedRead(context) && IsDenied(context);

    static bool IsChange(HttpContext context) =>
        !IsRead(context.Request) && !IsSuppressed(context) && context.Response.StatusCode is < 300 or >= 400
        && Access.CallerOf(context) is { Role: not Role.Member } && IsAuditedRoute(context);

    static bool IsRead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    static bool IsSuppressed(HttpContext context) => context.Features.Get<Elsewhere>() is not null;

    static bool IsAbandonedRead(HttpContext context) =>
        context.RequestAborted.IsCancellationRequested && HttpMethods.IsGet(context.Request.Method) && Access.CallerOf(context) is null;

    static bool IsDenied(HttpContext context) => context.Features.Get<Reason>() is not null
        || context.Response.StatusCode is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden;

    static bool IsAuditedRoute(HttpContext context) => context.GetEndpoint() is RouteEndpoint { RoutePattern.RawText: { } route }
        && !(amongHosts.Contains(route) && Access.CallerOf(context) is { MayBeHost: true })
        && !route.EndsWith("/content", StringComparison.Ordinal);

    void Refused(HttpContext context)
    {
        AuditLine? line = null;
        PoolEvent? entry = null;
        lock (gate)
        {
            if (!(secondBegan is { } began && clock.GetElapsedTime(began) < Second))
            {
                (secondBegan, thisSecond) = (clock.GetTimestamp(), 0);
            }
            if (++thisSecond <= MaxDenialsPerSecond)
            {
                line = Line(context, "refused") with { More = left > 0 ? left : null };
                left = 0;
            }
            else
            {
                left++;
            }
            sinceEvent++;
            if (!(lastEventAt is { } at && clock.GetElapsedTime(at) < EventInterval))
            {
                entry = PoolEvent.Of(
                    EventKind.Refused,
                    $"{context.Request.Method} {context.Request.Path}: "
                    + $"{context.Features.Get<Reason>()?.Why ?? "the role does not allow it."}"
                    + $"{(sinceEvent > 1 ? $" {sinceEvent - 1} others since the last such line." : "")}") with
                    {
                        By = Operators.CallerName(context),
                    };
                (lastEventAt, sinceEvent) = (clock.GetTimestamp(), 0);
            }
        }
        if (line is not null)
        {
            Write(line);
        }
        if (entry is not null)
        {
            history?.Note(entry);
        }
    }

    AuditLine Line(HttpContext context, string kind)
    {
        var (caller, subject) = (Access.CallerOf(context), context.Features.Get<Subject>());
        static string? Redact(string? text) => text is null ? null : Secrets.Redact(text);
        return new AuditLine(
            kind, clock.GetUtcNow(), caller?.Who, caller?.Role.ToString().ToLowerInvariant(),
            Access.TransportOf(context), Operators.AddressOf(context),
            Secrets.Redact($"{context.Request.Method} {context.Request.Path}"), Redact(subject?.What), subject?.Request,
            context.Response.StatusCode, Redact(context.Features.Get<Reason>()?.Why), Id: context.TraceIdentifier);
    }

    /// <remarks>Non-ASCII characters are escaped, so that no input can break the line or disguise its content.</remarks>
    void Write(AuditLine line) => write(string.Concat(JsonSerializer.Serialize(line, WireJson.Options).Select(c => c <= '~' ? $"{c}" : $"\\u{(int)c:x4}")));

    sealed record Subject(string? What, string? Request);

    sealed record Reason(string Why);

    sealed record Elsewhere;
}

/// <param name="Audit"><c>change</c> or <c>refused</c>.</param>
/// <param name="Over"><c>socket</c>, <c>http</c> or <c>https</c>.</param>
/// <param name="What">The operation, written as the equivalent command.</param>
/// <param name="Request">R24: the request id.</param>
/// <param name="More">The number of denials that the rate limit suppressed before this one.</param>
/// <param name="Id">The id of the HTTP request in debug lines and defects.</param>
sealed record AuditLine(
    string Audit, DateTimeOffset Time, string? Who, string? Role, string Over, string? From, string Verb, string? What, string? Request,
    int Status, string? Why, int? More = null, string? Id = null);
