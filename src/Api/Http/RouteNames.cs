using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace OvirtSpm.Api.Http;

/// <summary>Decodes route parameters that contain a slash, such as a volume's alias.</summary>
/// <remarks>
/// Kestrel leaves <c>%2F</c> in a path, but also decodes <c>%252F</c> to <c>%2F</c>. Only the raw target distinguishes them.
/// </remarks>
static class RouteNames
{
    const string Slash = "%2F";

    public static Task DecodeAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint() is RouteEndpoint endpoint && context.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] target
            && target.Contains(Slash, StringComparison.OrdinalIgnoreCase))
        {
            var sent = target[1..].Split('?')[0].Split('/');
            foreach (var (place, segment) in endpoint.RoutePattern.PathSegments.Index())
            {
                if (segment.Parts is [RoutePatternParameterPart name])
                {
                    context.Request.RouteValues[name.Name] = Uri.UnescapeDataString(sent[place]);
                }
            }
        }
        return next(context);
    }
}
