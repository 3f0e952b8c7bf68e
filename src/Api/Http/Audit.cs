using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.Api.Http;

/// <summary>A line of JSON for every change that somebody asked of this node, and for every request that it refused him.</summary>
/// <remarks>Written by the node that did it. What hosts ask for themselves is none of it, nor is each piece of a disk.</remarks>
/// <param name="write">Takes one line.</param>
/// <param name="history">The pool's; told of refusals now and then, so that a stranger cannot fill it. Changes are in it already (<see cref="Operators"/>).</param>
sealed class Audit(Action<string> write, IPoolHistory? history, TimeProvider clock)
{
    /// <summary>Of refusals a second. Whoever knocks all the time must not fill the disk.</summary>
    const int MostRefusals = 10;

    /// <summary>What nodes tell each other; those of older versions are not known by a key.</summary>
    static readonly string[] amongHosts = ["/v1/handover/notice", "/v1/events"];

    static readonly TimeSpan Second = TimeSpan.FromSeconds(1), HistoryPace = TimeSpan.FromHours(1);

    readonly Lock gate = new();
    long? secondBegan, historyTold;
    int thisSecond, left, sinceTold;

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

    /// <summary>What a request is about, as far as it could be read.</summary>
    public static void Describe(HttpContext context, string? what, string? request = null) => context.Features.Set(new Subject(what, request));

    /// <summary>Why it is refused.</summary>
    public static void Refuse(HttpContext context, string why) => context.Features.Set(new Reason(why));

    /// <summary>Another host does it, and writes the line.</summary>
    public static void Leave(HttpContext context) => context.Features.Set(new Elsewhere());

    /// <remarks>The owner of a closed connection cannot be found: that is a client which gave up waiting.</remarks>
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
        && !amongHosts.Contains(route) && !route.EndsWith("/content", StringComparison.Ordinal);

    void Refused(HttpContext context)
    {
        AuditLine? line = null;
        PoolEvent? told = null;
        lock (gate)
        {
            if (!(secondBegan is { } began && clock.GetElapsedTime(began) < Second))
            {
                (secondBegan, thisSecond) = (clock.GetTimestamp(), 0);
            }
            if (++thisSecond <= MostRefusals)
            {
                line = Line(context, "refused") with { More = left > 0 ? left : null };
                left = 0;
            }
            else
            {
                left++;
            }
            sinceTold++;
            if (!(historyTold is { } at && clock.GetElapsedTime(at) < HistoryPace))
            {
                told = PoolEvent.Of(EventKind.Refused, $"{context.Request.Method} {context.Request.Path}: {context.Features.Get<Reason>()?.Why ?? "the role does not allow it."}{(sinceTold > 1 ? $" {sinceTold - 1} others since the last such line." : "")}") with { By = Operators.WhoAsks(context) };
                (historyTold, sinceTold) = (clock.GetTimestamp(), 0);
            }
        }
        if (line is not null)
        {
            Write(line);
        }
        if (told is not null)
        {
            history?.Note(told);
        }
    }

    AuditLine Line(HttpContext context, string kind)
    {
        var (caller, subject) = (Access.CallerOf(context), context.Features.Get<Subject>());
        static string? Redact(string? text) => text is null ? null : Secrets.Redact(text);
        return new AuditLine(
            kind, clock.GetUtcNow(), caller?.Who, caller?.Role.ToString().ToLowerInvariant(),
            context.Connection is { RemoteIpAddress: null } ? "socket" : context.Request.IsHttps ? "https" : "http", Operators.AddressOf(context),
            Secrets.Redact($"{context.Request.Method} {context.Request.Path}"), Redact(subject?.What), subject?.Request,
            context.Response.StatusCode, Redact(context.Features.Get<Reason>()?.Why), Id: context.TraceIdentifier);
    }

    /// <remarks>Whatever stands in it, it stays one line and shows what it is: all that is not ASCII is escaped.</remarks>
    void Write(AuditLine line) => write(string.Concat(JsonSerializer.Serialize(line, WireJson.Options).Select(c => c <= '~' ? $"{c}" : $"\\u{(int)c:x4}")));

    sealed record Subject(string? What, string? Request);

    sealed record Reason(string Why);

    sealed record Elsewhere;
}

/// <param name="Audit"><c>change</c> or <c>refused</c>.</param>
/// <param name="Over"><c>socket</c>, <c>http</c> or <c>https</c>.</param>
/// <param name="What">As the command line would say it.</param>
/// <param name="Request">R24: its id.</param>
/// <param name="More">Refusals before this one that were too many to be written.</param>
/// <param name="Id">The id of the HTTP request in debug lines and defects.</param>
sealed record AuditLine(
    string Audit, DateTimeOffset Time, string? Who, string? Role, string Over, string? From, string Verb, string? What, string? Request,
    int Status, string? Why, int? More = null, string? Id = null);
