using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace OvirtSpm.Api.Http;

/// <summary>Names in a path, a volume's alias for one, may have a slash in them.</summary>
/// <remarks>Kestrel decodes a path but leaves <c>%2F</c>, and makes <c>%2F</c> of <c>%252F</c>, too: only the target as it was sent tells them apart.</remarks>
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
