using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OvirtSpm.Api.Http;

/// <summary>Path and query as they were sent.</summary>
/// <remarks>
/// <c>Request.Path</c> is decoded, and sequences that look like escapes are not encoded again. Forwarding it would turn a request for the
/// volume <c>vm%201</c> into one for <c>vm 1</c>.
/// </remarks>
static class RequestTarget
{
    public static string Of(HttpRequest request) => request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget switch
    {
        ['/', ..] and var sent => sent,
        // The absolute form, which clients send to proxies.
        { } whole when Uri.TryCreate(whole, UriKind.Absolute, out var address) => address.PathAndQuery,
        _ => request.Path.ToUriComponent() + request.QueryString,
    };

    /// <param name="host">The address of another node.</param>
    public static Uri At(string host, string target) => new(
        DomainPath.NodeOf(new Uri(host)) + target, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
}
