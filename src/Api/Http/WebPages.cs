using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OvirtSpm.Api.Http;

/// <summary>Keeps out what a web page of another site sends through the browser of somebody who may reach this node.</summary>
/// <remarks>Browsers say from where a page is; curl, Prometheus, nodes and commands do not, and are not asked.</remarks>
/// <param name="names">What this node is called on the network.</param>
sealed class WebPages(IReadOnlyCollection<string> names)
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
        // An attacker's name that leads to this node makes his page one of ours to the browser. Browsers always say how an answer may be packed, and
        // no page can keep them from it; programs that do not are asked for no name. Nor is what is told to everybody: monitoring has names of its own.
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

    /// <summary>Somebody clicked a link to this node's page, in a dashboard or a mail. The page itself tells nothing, and asks for the rest as its own.</summary>
    static bool IsLinkToPage(HttpRequest request) => HttpMethods.IsGet(request.Method) && request.Path == "/" && request.Headers["Sec-Fetch-Dest"] == "document";

    /// <remarks><c>none</c>: a person typed the address.</remarks>
    static bool IsElsewhere(StringValues site) => site.Count > 0 && site.ToString() is not ("same-origin" or "none");

    static bool IsOwn(StringValues origin, HostString host) =>
        Uri.TryCreate(origin.ToString(), UriKind.Absolute, out var page) && page.Authority.Equals(host.Value, StringComparison.OrdinalIgnoreCase);

    /// <remarks>Every browser names a host; old programs may not.</remarks>
    bool IsKnown(HostString host) => !host.HasValue || IPAddress.TryParse(host.Host, out _)
        || host.Host.TrimEnd('.') is var name && (name.Equals("localhost", StringComparison.OrdinalIgnoreCase) || names.Contains(name, StringComparer.OrdinalIgnoreCase));
}
