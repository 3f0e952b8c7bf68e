using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OvirtSpm.Api.Http;

/// <summary>Rejects cross-site requests, which another site's page sends through the browser of a user who can reach this node.</summary>
/// <remarks>The checks rely on headers that browsers add. curl, Prometheus, nodes and commands send no origin, and need none.</remarks>
/// <param name="names">The host names under which this node may be addressed.</param>
sealed class CrossSiteGuard(IReadOnlyCollection<string> names)
{
    public Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        var request = context.Request;
        bool IsCrossSiteFetch() => IsElsewhere(request.Headers["Sec-Fetch-Site"]) && !IsLinkToPage(request);
        bool HasForeignOrigin() => request.Headers.Origin is { Count: > 0 } origin && !IsOwn(origin, request.Host);
        if (IsCrossSiteFetch() || HasForeignOrigin())
        {
            return Denial.WriteAsync(context, StatusCodes.Status403Forbidden,
                "cross-site request refused: it was sent by a web page of another site. Use 'spm' or curl.");
        }
        // Prevent DNS rebinding, which makes an attacker's page appear same-origin. Browsers always send Accept-Encoding and scripts cannot
        // remove it, so clients without it are exempt. So are health checks and metrics, because monitoring systems use their own host
        // names.
        var mayBeBrowser = context.Connection.LocalIpAddress is not null && request.Headers.AcceptEncoding.Count > 0;
        if (mayBeBrowser && !IsKnown(request.Host) && request.Path.Value is not ("/healthz" or "/metrics" or "/metrics/pool"))
        {
            return Denial.WriteAsync(
                context, StatusCodes.Status421MisdirectedRequest,
                $"'{request.Host.Host}' is not a name of this node; this check protects it from web pages. Use its address, "
                + $"or start it with --advertise http://{request.Host}.");
        }
        return next(context);
    }

    /// <summary>
    /// Allows links to the web UI, for example from a dashboard. The page itself contains no data, and loads it with same-origin requests.
    /// </summary>
    static bool IsLinkToPage(HttpRequest request) =>
        HttpMethods.IsGet(request.Method) && request.Path == "/" && request.Headers["Sec-Fetch-Dest"] == "document";

    /// <remarks><c>none</c> means that the user typed the address.</remarks>
    static bool IsElsewhere(StringValues site) => site.Count > 0 && site.ToString() is not ("same-origin" or "none");

    static bool IsOwn(StringValues origin, HostString host) =>
        Uri.TryCreate(origin.ToString(), UriKind.Absolute, out var page)
            && page.Authority.Equals(host.Value, StringComparison.OrdinalIgnoreCase);

    /// <remarks>Every browser sends a Host header; old clients may not.</remarks>
    bool IsKnown(HostString host) => !host.HasValue || IPAddress.TryParse(host.Host, out _)
        || host.Host.TrimEnd('.') is var name
            && (name.Equals("localhost", StringComparison.OrdinalIgnoreCase) || names.Contains(name, StringComparer.OrdinalIgnoreCase));
}
