using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OvirtSpm.Api.Http;

/// <summary>Addresses one of the domains that share a host's port: <c>http://HOST:7400/v1/domains/NAME</c>.</summary>
/// <remarks>Nodes advertise the UUID instead of the name, and repeat it in the TLS server name, by which a gateway routes.</remarks>
static class DomainPath
{
    public const string Prefix = "/v1/domains/";

    /// <summary>Marks a request that a gateway passes to the home domain because its path names no domain.</summary>
    public const string ImpliedHeader = "Spm-Domain-Implied";

    /// <returns>The prefix with the domain's name; empty if the path has none.</returns>
    public static string Of(string path) => NameIn(path) is { Length: > 0 } name ? Prefix + name : "";

    /// <summary>The address of the node that a request is for.</summary>
    public static string NodeOf(Uri request) => request.GetLeftPart(UriPartial.Authority) + Of(request.AbsolutePath);

    public static string ServerNameFor(Uri? request, string name) =>
        Guid.TryParse(NameIn(request?.AbsolutePath ?? ""), out var domain) ? $"{domain}.{name}" : name;

    /// <summary>The inverse of <see cref="ServerNameFor"/>.</summary>
    public static string WithoutDomain(string serverName) =>
        serverName.Split('.', 2) is [var first, var name] && Guid.TryParse(first, out _) ? name : serverName;

    /// <summary>Removes the prefix of this node's own domain. Any other one matches no route.</summary>
    public static Task StripAsync(string own, HttpContext context, RequestDelegate next)
    {
        if (RequestTarget.Of(context.Request) is var target && Of(target) == own
            && context.Request.Path.StartsWithSegments(own, out var rest))
        {
            context.Request.Path = rest;
            context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = target[own.Length..];
        }
        return next(context);
    }

    static string NameIn(string path) => path.StartsWith(Prefix, StringComparison.Ordinal) ? path[Prefix.Length..].Split('/', '?')[0] : "";
}
