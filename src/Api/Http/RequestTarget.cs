using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OvirtSpm.Api.Http;

/// <summary>Path and query as they were sent.</summary>
/// <remarks>
/// The framework's own <c>Request.Path</c> is decoded, and what looks encoded in it is not encoded again: a request for the volume <c>vm%201</c> that is sent on
/// with it means <c>vm 1</c>.
/// </remarks>
static class RequestTarget
{
    public static string Of(HttpRequest request) => request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget switch
    {
        ['/', ..] and var sent => sent,
        // As a proxy is asked.
        { } whole when Uri.TryCreate(whole, UriKind.Absolute, out var address) => address.PathAndQuery,
        _ => request.Path.ToUriComponent() + request.QueryString,
    };

    /// <param name="host">The address of another node.</param>
    public static Uri At(string host, string target) => new(
        DomainPath.NodeOf(new Uri(host)) + target, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
}
